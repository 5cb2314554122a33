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
}

// next returns a line with its end. The last one may come with io.EOF.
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
	r.in = bufio.NewReader(io.MultiReader(bytes.NewReader(line), r.in))
	return r.read()
}

// read is ReadBytes with a limit.
func (r *lineReader) read() (line []byte, _ error) {
	for len(line) <= r.maxBytes {
		piece, err := r.in.ReadSlice(r.end)
		line = append(line, piece...)
		if !errors.Is(err, bufio.ErrBufferFull) {
			return line, err
		}
	}
	return line, tooLong(r.maxBytes)
}

func tooLong(limit int) error {
	return fmt.Errorf("it has more than %d bytes, which is the most that is read for one record, and above the topic's max.message.bytes", limit)
}

// lineWarning returns why a line may not be the record that was meant, or "".
func lineWarning(line []byte) string {
	switch {
	case looksLikeUTF16(line):
		return "looks like UTF-16 without a byte-order mark, and is not converted; save the file as UTF-8"
	case bytes.ContainsRune(line, '\r'):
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
