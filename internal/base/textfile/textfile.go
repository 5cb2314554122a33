// SPDX-License-Identifier: Apache-2.0

// Package textfile reads text files as editors, Windows and spreadsheets save
// them, and gives plain UTF-8: a byte-order mark is taken off, UTF-16 is
// converted. Line ends stay as they are.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"golang.org/x/text/encoding/unicode"
)

var (
	markUTF8    = []byte{0xEF, 0xBB, 0xBF}
	markLittle  = []byte{0xFF, 0xFE}
	markBig     = []byte{0xFE, 0xFF}
	errHalfUnit = errors.New("the file begins as UTF-16 text, but has an odd number of bytes: it is cut off or not text")
)

// Decode gives a whole file's text. UTF-16 is recognised by its byte-order
// mark, or without one by a first character whose other byte is zero: text has
// no zero bytes. What is neither UTF-8 nor UTF-16 is returned unchanged.
func Decode(data []byte) ([]byte, error) {
	if rest, ok := bytes.CutPrefix(data, markUTF8); ok {
		return rest, nil
	}
	order, mark := unicode.LittleEndian, unicode.UseBOM
	switch {
	case bytes.HasPrefix(data, markLittle), bytes.HasPrefix(data, markBig):
	case len(data) >= 2 && data[0] != 0 && data[1] == 0:
		mark = unicode.IgnoreBOM
	case len(data) >= 2 && data[0] == 0 && data[1] != 0:
		order, mark = unicode.BigEndian, unicode.IgnoreBOM
	default:
		return data, nil
	}
	if len(data)%2 != 0 {
		return nil, errHalfUnit
	}
	return unicode.UTF16(order, mark).NewDecoder().Bytes(data)
}

// NewReader gives the text of a stream. Only a byte-order mark tells UTF-16
// here: a stream of records may hold zero bytes.
func NewReader(r io.Reader) io.Reader {
	b := bufio.NewReader(r)
	return &reader{in: b, out: b}
}

// reader looks at the first bytes when it is first read from, not before: a
// terminal has none until somebody types.
type reader struct {
	in     *bufio.Reader
	out    io.Reader
	looked bool
}

func (r *reader) Read(p []byte) (int, error) {
	if !r.looked {
		r.looked = true
		first, err := r.in.Peek(1)
		if err == nil && (first[0] == markUTF8[0] || first[0] == markLittle[0] || first[0] == markBig[0]) {
			start, _ := r.in.Peek(len(markUTF8))
			switch {
			case bytes.Equal(start, markUTF8):
				_, _ = r.in.Discard(len(markUTF8))
			case bytes.HasPrefix(start, markLittle), bytes.HasPrefix(start, markBig):
				r.out = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder().Reader(r.in)
			}
		}
	}
	return r.out.Read(p)
}
