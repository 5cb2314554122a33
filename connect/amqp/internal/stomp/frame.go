// SPDX-License-Identifier: Apache-2.0

package stomp

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"gregor/connect/amqp/internal/link"
)

const (
	maxHeaderBytes = 1 << 20 // all lines of a frame
	maxBodyBytes   = 100 << 20
)

type frame struct {
	command string
	headers []link.Field
	body    []byte
}

// add appends a header, unless its value is empty.
func (f *frame) add(name, value string) {
	if value != "" {
		f.headers = append(f.headers, link.Field{Name: name, Value: value})
	}
}

// get returns the first value of a header, which is the one that counts.
func (f *frame) get(name string) string {
	for _, h := range f.headers {
		if h.Name == name {
			return h.Value
		}
	}
	return ""
}

var (
	escaper   = strings.NewReplacer(`\`, `\\`, "\r", `\r`, "\n", `\n`, ":", `\c`)
	unescaper = strings.NewReplacer(`\\`, `\`, `\r`, "\r", `\n`, "\n", `\c`, ":")
)

func (f *frame) appendTo(b []byte) []byte {
	b = append(append(b, f.command...), '\n')
	for _, h := range f.headers {
		if f.command != "CONNECT" { // CONNECT has no escapes.
			h.Name = escaper.Replace(h.Name)
			h.Value = escaper.Replace(h.Value)
		}
		b = append(append(b, h.Name...), ':')
		b = append(append(b, h.Value...), '\n')
	}
	return append(append(append(b, '\n'), f.body...), 0)
}

func readFrame(r *bufio.Reader) (f frame, err error) {
	for f.command == "" { // Empty lines are heartbeats.
		if first, err := r.Peek(1); err == nil && first[0] == 0 {
			return f, errors.New("the server does not speak STOMP; ActiveMQ's port for it is usually 61613")
		}
		if f.command, err = readLine(r, maxHeaderBytes); err != nil {
			return f, err
		}
	}
	for room := maxHeaderBytes; ; {
		line, err := readLine(r, room)
		if err != nil {
			return f, fmt.Errorf("headers of a STOMP frame, which may have %d bytes: %w", maxHeaderBytes, err)
		}
		if line == "" {
			break
		}
		room -= len(line)
		name, value, _ := strings.Cut(line, ":")
		f.headers = append(f.headers, link.Field{Name: unescaper.Replace(name), Value: unescaper.Replace(value)})
	}
	if f.body, err = readBody(r, f.get("content-length")); err != nil {
		return f, fmt.Errorf("body of a STOMP frame, which may have %d bytes: %w", maxBodyBytes, err)
	}
	return f, nil
}

func readBody(r *bufio.Reader, length string) ([]byte, error) {
	if length == "" {
		return readUntil(r, 0, maxBodyBytes)
	}
	n, err := strconv.Atoi(length)
	if err != nil || n < 0 || n > maxBodyBytes {
		return nil, fmt.Errorf("content-length is %.20q", length)
	}
	body := make([]byte, n+1)
	if _, err := io.ReadFull(r, body); err != nil {
		return nil, err
	}
	if body[n] != 0 {
		return nil, errors.New("longer than its content-length")
	}
	return body[:n], nil
}

func readLine(r *bufio.Reader, limit int) (string, error) {
	line, err := readUntil(r, '\n', limit)
	return strings.TrimSuffix(string(line), "\r"), err
}

func readUntil(r *bufio.Reader, delimiter byte, limit int) (b []byte, _ error) {
	for {
		part, err := r.ReadSlice(delimiter)
		b = append(b, part...)
		switch {
		case len(b)-1 > limit:
			return nil, errors.New("too long")
		case err == nil:
			return b[:len(b)-1], nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, err
		}
	}
}
