// SPDX-License-Identifier: Apache-2.0

package stomp

import (
	"bufio"
	"strings"
	"testing"

	"gregor/connect/amqp/internal/link"
)

func TestRecordsStayInsideTheirFrame(t *testing.T) {
	const odd = "a:\\n\r\n\nb"
	f := encode(&link.Message{
		Text: true, Body: []byte("x\x00y"), Headers: []link.Field{{Name: odd, Value: odd}, {Name: "receipt", Value: "1"}},
	}, link.Destination{Name: "q"})
	got, err := readFrame(bufio.NewReader(strings.NewReader("\r\n\n" + string(f.appendTo(nil)))))
	if err != nil || string(got.body) != "x\x00y" || got.get(odd) != odd || got.get("receipt") != "" || got.get("kafka_receipt") != "1" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestMalformedFrames(t *testing.T) {
	for text, want := range map[string]string{
		"\x00\x00ActiveMQ":                              "does not speak STOMP",
		"M\ncontent-length:99999999999\n\n":             "content-length is",
		"M\ncontent-length:1\n\nab\x00":                 "longer than",
		"M\n\ncut":                                      "EOF",
		"M\n" + strings.Repeat("name:value\n", 110_000): "too long",
	} {
		if _, err := readFrame(bufio.NewReader(strings.NewReader(text))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.30q: %v", text, err)
		}
	}
}
