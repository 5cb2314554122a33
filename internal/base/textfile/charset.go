// SPDX-License-Identifier: Apache-2.0

package textfile

import (
	"fmt"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

var (
	// UTF16 is Java's character set of that name: it writes a byte-order mark, and is big-endian unless a mark says otherwise.
	UTF16 = unicode.UTF16(unicode.BigEndian, unicode.UseBOM)
	// UTF16BE and UTF16LE neither write nor remove a mark.
	UTF16BE = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	UTF16LE = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
)

// Charset finds UTF-16 or a single-byte character set by one of its usual names. The encoding is nil for UTF-8 and ASCII.
//
// The indexes of x/text are not used. ianaindex lacks Java's names such as Cp1252, and htmlindex takes ISO-8859-1 for windows-1252.
func Charset(name string) (_ encoding.Encoding, found bool) {
	bare := strings.NewReplacer("-", "", "_", "", " ", "", "windows", "", "code page", "", "ibm", "", "cp", "")
	name = bare.Replace(strings.ToLower(name))
	switch name {
	case "", "utf8", "ascii", "usascii":
		return nil, true
	case "utf16":
		return UTF16, true
	case "utf16be":
		return UTF16BE, true
	case "utf16le":
		return UTF16LE, true
	case "latin1":
		return charmap.ISO8859_1, true
	}

	for _, e := range charmap.All {
		if bare.Replace(strings.ToLower(fmt.Sprint(e))) == name {
			return e, true
		}
	}
	return nil, false
}
