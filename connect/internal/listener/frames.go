// SPDX-License-Identifier: Apache-2.0

package listener

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
)

// Line reads a message that ends with LF, with NUL (as from Python's SysLogHandler) or with the stream.
func Line(r *bufio.Reader, maxBytes int) (m Message, _ error) {
	var text strings.Builder
	for {
		if _, err := r.Peek(1); err != nil {
			m.Truncated = m.Truncated || !errors.Is(err, io.EOF)
			return m, err
		}
		buffered, _ := r.Peek(r.Buffered())
		part, _, _ := bytes.Cut(buffered, []byte{'\n'})
		part, _, _ = bytes.Cut(part, []byte{0})
		room := maxBytes - text.Len()
		text.Write(part[:min(len(part), room)])
		m.Text = text.String()
		m.Truncated = m.Truncated || len(part) > room
		_, err := r.Discard(min(len(part)+1, len(buffered)))
		if len(part) < len(buffered) {
			return m, err
		}
	}
}

// CountedOrLine reads either framing of RFC 6587: "LENGTH <message", or a line.
func CountedOrLine(r *bufio.Reader, maxBytes int) (Message, error) {
	length, ok := octetCount(r)
	if !ok {
		return Line(r, maxBytes)
	}
	text := make([]byte, min(length, maxBytes))
	n, err := io.ReadFull(r, text)
	if err == nil {
		_, err = r.Discard(length - n)
	}
	return Message{Text: string(text[:n]), Truncated: n < length}, err
}

// octetCount consumes nothing unless it finds a count.
func octetCount(r *bufio.Reader) (length int, ok bool) {
	for i := range 9 {
		head, err := r.Peek(i + 1)
		if err != nil {
			break
		}
		if c := head[i]; '0' <= c && c <= '9' {
			length = 10*length + int(c-'0')
			continue
		} else if c != ' ' || length == 0 {
			break
		}
		head, _ = r.Peek(i + 2)
		if head[len(head)-1] != '<' {
			break
		}
		_, err = r.Discard(i + 1)
		return length, err == nil
	}
	return 0, false
}
