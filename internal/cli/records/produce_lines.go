// SPDX-License-Identifier: Apache-2.0

package records

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// lineReader cuts the input at LF or CRLF, or at CR if its first maxBytes have no LF.
//
// Differs from Kafka: its console producer ends a line at every CR, which would cut values that contain one, such as HL7 messages.
type lineReader struct {
	in       *bufio.Reader
	maxBytes int
	// end is the byte that ends a line. It is 0 until the first line has been read.
	end byte
	// joined holds the last line that was longer than the buffer of in.
	joined []byte
}

// next returns a line with its end, which is valid until the next call. The last one may come with io.EOF.
func (r *lineReader) next() ([]byte, error) {
	if r.end != 0 {
		return r.read()
	}

	r.end = '\n'
	line, err := r.read()
	lacksLF := errors.Is(err, io.EOF) || (err != nil && len(line) > r.maxBytes)
	if !lacksLF || !bytes.ContainsRune(line, '\r') {
		return line, err
	}

	r.end = '\r'
	r.in = bufio.NewReader(io.MultiReader(bytes.NewReader(bytes.Clone(line)), r.in))
	return r.read()
}

// read is ReadSlice for lines up to the limit.
func (r *lineReader) read() ([]byte, error) {
	r.joined = r.joined[:0]
	for len(r.joined) <= r.maxBytes {
		piece, err := r.in.ReadSlice(r.end)
		if err == nil && len(r.joined) == 0 {
			return piece, nil
		}
		r.joined = append(r.joined, piece...)
		if !errors.Is(err, bufio.ErrBufferFull) {
			return r.joined, err
		}
	}
	return r.joined, tooLong(r.maxBytes)
}

func tooLong(limit int) error {
	return fmt.Errorf("it has more than %d bytes, which is the most that is read for one record, and above the topic's max.message.bytes", limit)
}

// lineWarning returns why a line may not be the record that was meant, or "".
func lineWarning(line []byte) string {
	switch {
	case looksLikeUTF16(line):
		return "looks like UTF-16 without a byte-order mark, and is not converted; save the file as UTF-8"
	case bytes.IndexByte(line, '\r') >= 0:
		return `contains a CR, which stays in its record because the input also has LF; if CR ends your lines, use tr '\r' '\n'`
	}
	return ""
}

// looksLikeUTF16 reports whether a line begins with two Latin characters in either byte order.
func looksLikeUTF16(line []byte) bool {
	if len(line) < 4 {
		return false
	}

	even, odd := min(line[0], line[2]), min(line[1], line[3])
	return (even >= ' ' && line[1]|line[3] == 0) || (odd >= ' ' && line[0]|line[2] == 0)
}
