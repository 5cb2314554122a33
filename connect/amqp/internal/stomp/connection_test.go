// SPDX-License-Identifier: Apache-2.0

package stomp

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/connect/amqp/internal/link"
	"gregor/connect/internal/remote"
)

const connected = "CONNECTED\nversion:1.2\n\n\x00"

// scriptedBroker answers each frame with the next of the answers, and passes the frames on as text.
func scriptedBroker(answers ...string) (link.Server, <-chan string) {
	client, broker := net.Pipe()
	received := make(chan string, 10)
	go func() {
		defer close(received)
		defer broker.Close()
		reader := bufio.NewReader(broker)
		for _, answer := range answers {
			f, err := readFrame(reader)
			if err != nil {
				return
			}
			received <- fmt.Sprintf("%s %v %q", f.command, f.headers, f.body)
			if answer != "" {
				_, _ = io.WriteString(broker, answer)
			}
		}
	}()
	dial := func(context.Context, string, string) (net.Conn, error) { return client, nil }
	return link.Server{Address: "127.0.0.1:1", Timeout: time.Minute, Access: connect.Access{Dial: dial}}, received
}

func expectAfterConnect(t *testing.T, received <-chan string, want ...string) {
	t.Helper()
	var got []string
	for text := range received {
		got = append(got, text)
	}
	if !slices.Equal(got[1:], want) {
		t.Errorf("frames:\n%s\nwant:\n%s", strings.Join(got[1:], "\n"), strings.Join(want, "\n"))
	}
}

func TestConsume(t *testing.T) {
	server, received := scriptedBroker(connected, "MESSAGE\nack:1\nmessage-id:m\nexpires:0\nregion:eu\n\ntext\x00"+
		"RECEIPT\nreceipt-id:subscribed\n\n\x00MESSAGE\nack:2\ncontent-length:1\n\n\x00\x00MESSAGE\nack:3\n\n\x00", "", "")
	c, err := Consume(t.Context(), server, link.Destination{Name: "q", Prefetch: 5})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`1 "text" true [{message.id m}] [{region eu}] false`, `2 "\x00" false [] [] false`, `3 "" true [] [] true`} {
		m, err := c.Receive()
		got := fmt.Sprintf("%v %q %v %v %v %v", m.Receipt, m.Body, m.Text, m.Properties, m.Headers, m.Err != nil)
		if got != want || err != nil {
			t.Errorf("message = %s, %v; want %s", got, err, want)
		}
	}
	if err := c.Ack(t.Context(), []any{"1", "2"}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Receive(); !errors.Is(err, io.EOF) {
		t.Errorf("error %v after the broker has closed the connection, want EOF", err)
	}
	c.Close()
	expectAfterConnect(t, received,
		`SUBSCRIBE [{id 0} {destination /queue/q} {ack client-individual} {receipt subscribed} {activemq.prefetchSize 5}] ""`,
		`ACK [{id 1}] ""`, `ACK [{id 2}] ""`)
}

func TestOnlyAReceiptConfirmsAMessage(t *testing.T) {
	server, received := scriptedBroker(connected, "", "RECEIPT\nreceipt-id:0\n\n\x00ERROR\nmessage:full\n\n\x00")
	p, err := Publish(t.Context(), server, link.Destination{Name: "t", IsTopic: true, Persistent: true})
	if err != nil {
		t.Fatal(err)
	}
	outcomes, err := p.Send(t.Context(), []link.Message{
		{Body: []byte("a"), Text: true, Properties: []link.Field{{Name: link.Priority, Value: "12"}}},
		{Headers: []link.Field{{Name: "h", Value: "\x00"}}},
		{Body: []byte("b"), Headers: []link.Field{{Name: "destination", Value: "other"}}},
	})
	if err == nil || len(outcomes) != 3 || outcomes[0] != nil || !remote.IsBadData(outcomes[1]) || !errors.Is(outcomes[2], errNoReceipt) {
		t.Errorf("outcomes %v and error %v, want success, bad data and no receipt, and an error", outcomes, err)
	}
	p.Close()
	expectAfterConnect(t, received, `SEND [{destination /topic/t} {persistent true} {priority 9} {receipt 0}] "a"`,
		`SEND [{destination /topic/t} {persistent true} {content-length 1} {kafka_destination other} {receipt 2}] "b"`)
}

func TestRefusedLogin(t *testing.T) {
	for answer, permanent := range map[string]bool{
		"ERROR\nmessage:User name or password is invalid\n\n\x00": true,
		"ERROR\nmessage:shutting down\n\n\x00":                    false,
		"CONNECTED\nversion:1.0\n\n\x00":                          false,
	} {
		server, _ := scriptedBroker(answer)
		_, err := Publish(t.Context(), server, link.Destination{})
		if err == nil || errors.As(err, new(*connect.PermanentError)) != permanent {
			t.Errorf("%q: error %v, want one that is permanent = %v", answer, err, permanent)
		}
	}
}
