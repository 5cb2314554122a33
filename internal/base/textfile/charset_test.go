// SPDX-License-Identifier: Apache-2.0

package textfile

import (
	"fmt"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
)

func TestCharset(t *testing.T) {
	t.Parallel()
	names := map[string]encoding.Encoding{
		"": nil, "UTF-8": nil, "US-ASCII": nil, "UTF-16": UTF16, "utf_16le": UTF16LE, "UTF-16BE": UTF16BE,
		"latin1": charmap.ISO8859_1, "ISO8859_1": charmap.ISO8859_1, "ISO-8859-15": charmap.ISO8859_15, "koi8_r": charmap.KOI8R,
		"Cp1252": charmap.Windows1252, "windows-1252": charmap.Windows1252, "cp850": charmap.CodePage850, "IBM037": charmap.CodePage037,
	}
	for _, e := range charmap.All { // No set hides another.
		names[fmt.Sprint(e)] = e
	}
	for name, want := range names {
		if got, found := Charset(name); !found || got != want {
			t.Errorf("%q: got %v, %t, want %v", name, got, found, want)
		}
	}

	for _, name := range []string{"Shift_JIS", "UTF-32", "ISO-8859", "latin10"} {
		if got, found := Charset(name); found {
			t.Errorf("%q: got %v, want none", name, got)
		}
	}
}
