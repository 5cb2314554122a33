// SPDX-License-Identifier: Apache-2.0

package textfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

const sample = "größe=1\r\nλ=𝛌\n"

func utf16(s string, big, mark bool) string {
	var b strings.Builder
	unit := func(u uint16) {
		if big {
			b.Write([]byte{byte(u >> 8), byte(u)})
		} else {
			b.Write([]byte{byte(u), byte(u >> 8)})
		}
	}
	if mark {
		unit(0xFEFF)
	}
	for _, r := range s {
		if r > 0xFFFF {
			r -= 0x10000
			unit(uint16(0xD800 + r>>10))
			unit(uint16(0xDC00 + r&0x3FF))
			continue
		}
		unit(uint16(r))
	}
	return b.String()
}

func TestDecode(t *testing.T) {
	t.Parallel()
	for name, in := range map[string]string{
		"plain":                sample,
		"byte-order mark":      "\ufeff" + sample,
		"UTF-16":               utf16(sample, false, true),
		"UTF-16, big":          utf16(sample, true, true),
		"UTF-16, no mark":      utf16(sample, false, false),
		"UTF-16, big, no mark": utf16(sample, true, false),
	} {
		got, err := Decode([]byte(in))
		if err != nil || string(got) != sample {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if got, err := Decode([]byte("caf\xe9")); err != nil || string(got) != "caf\xe9" {
		t.Errorf("ISO 8859-1 is for the caller to read: %q, %v", got, err)
	}
	if _, err := Decode([]byte("\xff\xfea")); err == nil {
		t.Error("half a character was read")
	}
}

func TestTrimMark(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{"": "", "\ufeff": "", "\ufeffa\ufeff": "a\ufeff", "\xef\xbb": "\xef\xbb", "abc": "abc"} {
		if got, ofBytes := TrimMark(in), TrimMark([]byte(in)); got != want || string(ofBytes) != want {
			t.Errorf("%q: got %q and %q, want %q", in, got, ofBytes, want)
		}
	}
}

func TestReader(t *testing.T) {
	t.Parallel()
	for name, in := range map[string]string{
		"plain":           sample,
		"byte-order mark": "\ufeff" + sample,
		"UTF-16":          utf16(sample, false, true),
		"UTF-16, big":     utf16(sample, true, true),
	} {
		got, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(in))))
		if err != nil || string(got) != sample {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for _, in := range []string{"", "a", "a\x00b\x00", "\xef", "\xefa"} {
		if got, err := io.ReadAll(NewReader(strings.NewReader(in))); err != nil || string(got) != in {
			t.Errorf("%q became %q, %v", in, got, err)
		}
	}
}

// One line that was typed is there before the next one is.
func TestReaderDoesNotWaitForMore(t *testing.T) {
	t.Parallel()
	in, typed := io.Pipe()
	go func() { _, _ = io.WriteString(typed, "a\n") }()
	line := make([]byte, 8)
	if n, err := NewReader(in).Read(line); err != nil || string(line[:n]) != "a\n" {
		t.Errorf("%q, %v", line[:n], err)
	}
}
