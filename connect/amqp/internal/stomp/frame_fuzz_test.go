// SPDX-License-Identifier: Apache-2.0

package stomp

import (
	"bufio"
	"bytes"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"gregor/connect/amqp/internal/link"
)

// FuzzFrame checks that a frame does not depend on how its bytes arrive, ends at its own NUL, and is read as it is written.
func FuzzFrame(f *testing.F) {
	f.Add("\r\n\nMESSAGE\r\nack:1\npriority:4\na\\cb:c\\n\\\\\n\ntext\x00next", "name", "a:\\n\r\n")
	f.Add("MESSAGE\ncontent-length:3\ncontent-length:1\n\na\x00b\x00", "content-length", "0")

	f.Fuzz(func(t *testing.T, raw, name, value string) {
		whole := bufio.NewReaderSize(strings.NewReader(raw), len(raw))
		got, err := readFrame(whole)
		slow, slowErr := readFrame(bufio.NewReaderSize(iotest.OneByteReader(strings.NewReader(raw)), 16))
		same := got.command == slow.command && slices.Equal(got.headers, slow.headers) && bytes.Equal(got.body, slow.body)
		if (err == nil) != (slowErr == nil) || !same {
			t.Fatalf("%q is %q, %v byte by byte; want %q, %v", raw, slow, slowErr, got, err)
		}
		if read := raw[:len(raw)-whole.Buffered()]; err == nil && !strings.HasSuffix(read, "\n"+string(decode(got).Body)+"\x00") {
			t.Fatalf("%q has the body %q; want the bytes before its last NUL", read, got.body)
		}

		sent := encode(&link.Message{Body: []byte(raw), Headers: []link.Field{{Name: name, Value: value}}}, link.Destination{Name: "q"})
		r := bufio.NewReader(bytes.NewReader(sent.appendTo(sent.appendTo(nil))))
		for range 2 {
			if back, err := readFrame(r); err != nil || string(back.body) != raw || !slices.Equal(back.headers, sent.headers) {
				t.Fatalf("got %q, %v; want %q", back, err, sent)
			}
		}
	})
}
