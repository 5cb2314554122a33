// SPDX-License-Identifier: Apache-2.0

// Package textfile reads text as editors, Windows and spreadsheets save it, and gives plain UTF-8: a byte-order mark is taken off,
// and UTF-16 is converted. Line ends stay as they are.
//
// unicode.BOMOverride is not used. It copies all text, waits for three bytes where a terminal has sent two, and accepts UTF-16 that
// ends in the middle of a character.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"golang.org/x/text/encoding"
)

// Mark is the byte-order mark in UTF-8.
const Mark = "\ufeff"

var errHalfUnit = errors.New("the file begins as UTF-16 text, but has an odd number of bytes: it is cut off or not text")

// TrimMark returns UTF-8 without the byte-order mark at its start, if it has one.
func TrimMark[T string | []byte](text T) T {
	if len(text) >= len(Mark) && string(text[:len(Mark)]) == Mark {
		return text[len(Mark):]
	}
	return text
}

// Marked returns the encoding that a byte-order mark at the start of head announces, and the length of that mark. The encoding is nil
// for UTF-8, and the length is 0 if there is no mark.
func Marked(head []byte) (_ encoding.Encoding, length int) {
	switch {
	case bytes.HasPrefix(head, []byte(Mark)):
		return nil, len(Mark)
	case bytes.HasPrefix(head, []byte("\xff\xfe")):
		return UTF16LE, 2
	case bytes.HasPrefix(head, []byte("\xfe\xff")):
		return UTF16BE, 2
	}
	return nil, 0
}

// Decode gives a whole file's text. What is neither UTF-8 nor UTF-16 is returned unchanged.
//
// UTF-16 without a mark is recognised by a first character whose other byte is zero, because text has no zero bytes. Jackson reads JSON
// by that rule, so the converters and REST APIs of Kafka accept it too.
func Decode(data []byte) ([]byte, error) {
	e, mark := Marked(data)
	switch {
	case mark > 0 || len(data) < 2:
	case data[0] != 0 && data[1] == 0:
		e = UTF16LE
	case data[0] == 0 && data[1] != 0:
		e = UTF16BE
	}

	switch {
	case e == nil:
		return data[mark:], nil
	case len(data)%2 != 0:
		return nil, errHalfUnit
	}
	return e.NewDecoder().Bytes(data[mark:])
}

// NewReader gives the text of a stream. Only a byte-order mark tells UTF-16
// here: a stream of records may hold zero bytes.
func NewReader(r io.Reader) io.Reader { return &reader{in: bufio.NewReader(r)} }

// reader looks at the first bytes when it is first read from, not before: a
// terminal has none until somebody types.
type reader struct {
	in  *bufio.Reader
	out io.Reader // It is nil until the first Read.
}

func (r *reader) Read(p []byte) (int, error) {
	if r.out == nil {
		r.out = afterMark(r.in)
	}
	return r.out.Read(p)
}

// afterMark waits for more than one byte only if the first can begin a mark.
func afterMark(in *bufio.Reader) io.Reader {
	if first, err := in.Peek(1); err != nil || (first[0] != Mark[0] && first[0] < 0xfe) {
		return in
	}

	head, _ := in.Peek(len(Mark))
	e, mark := Marked(head)
	_, _ = in.Discard(mark) // These bytes are buffered.
	if e == nil {
		return in
	}
	return e.NewDecoder().Reader(in)
}
