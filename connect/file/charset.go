// SPDX-License-Identifier: Apache-2.0

package file

import (
	"bytes"
	"errors"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"

	"gregor/internal/base/textfile"
)

// charset is a text encoding. Lines are split before they are decoded, so positions are offsets in the file.
type charset struct {
	lf, cr   string            // one code unit each
	encoding encoding.Encoding // nil for UTF-8
}

var (
	utf8Charset = charset{"\n", "\r", nil}
	utf16LE     = charset{"\n\x00", "\r\x00", textfile.UTF16LE}
	utf16BE     = charset{"\x00\n", "\x00\r", textfile.UTF16BE}
)

func charsetOf(e encoding.Encoding) charset {
	switch e {
	case textfile.UTF16, textfile.UTF16LE: // Most files in UTF-16 come from Windows.
		return utf16LE
	case textfile.UTF16BE:
		return utf16BE
	}
	return charset{"\n", "\r", e}
}

func findCharset(name string) (charset, error) {
	e, found := textfile.Charset(name)
	c := charsetOf(e)
	table, isTable := e.(*charmap.Charmap)
	canSplitLines := e == nil || len(c.lf) == 2 || (isTable && table.DecodeByte('\n') == '\n') // EBCDIC has another line end.
	if !found || !canSplitLines {
		return charset{}, errors.New("not UTF-8, UTF-16 or a known single-byte encoding; format=bytes passes lines on without decoding them")
	}
	return c, nil
}

// detect returns the encoding of a file that begins with head, and the length of its byte-order mark. Without a mark it takes two
// characters to show UTF-16, because a log may have a stray zero byte.
func (c charset) detect(head []byte) (_ charset, mark int, _ error) {
	marked, mark := textfile.Marked(head)
	switch {
	case bytes.HasPrefix(head, []byte("\xff\xfe\x00\x00")), bytes.HasPrefix(head, []byte("\x00\x00\xfe\xff")):
		return c, 0, errors.New("UTF-32 is not supported; write the file as UTF-8 or UTF-16")
	case mark > 0:
		return charsetOf(marked), mark, nil
	case c.encoding != nil || len(head) < 4:
	case head[1] == 0 && head[3] == 0:
		return utf16LE, 0, nil
	case head[0] == 0 && head[2] == 0:
		return utf16BE, 0, nil
	}
	return c, 0, nil
}

// decode returns raw as UTF-8. valid is false if it should have been UTF-8 and was not.
func (c charset) decode(raw string) (text string, valid bool) {
	if c.encoding != nil {
		text, err := c.encoding.NewDecoder().String(raw)
		return text, err == nil
	}
	if utf8.ValidString(raw) {
		return raw, true
	}
	return string([]rune(raw)), false
}

// index returns where the next code unit of that value is, or len(raw).
func (*charset) index(raw string, from int, unit string) int {
	if len(unit) == 1 {
		if i := strings.IndexByte(raw[from:], unit[0]); i >= 0 {
			return from + i
		}
		return len(raw)
	}
	for {
		i := strings.Index(raw[from:], unit)
		if i < 0 {
			return len(raw)
		}
		from += i
		if from%2 == 0 {
			return from
		}
		from++
	}
}

// boundary returns the last position up to at that is not inside a character.
func (c charset) boundary(raw string, at int) int {
	if len(c.lf) == 2 {
		at &^= 1
		if high := raw[at-2+strings.IndexByte(c.lf, 0)]; high&0xfc == 0xd8 {
			at -= 2 // A surrogate pair stays together.
		}
		return at
	}
	for back := 0; c.encoding == nil && back < utf8.UTFMax; back++ {
		if utf8.RuneStart(raw[at-back]) {
			return at - back
		}
	}
	return at
}
