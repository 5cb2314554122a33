// SPDX-License-Identifier: Apache-2.0

package amqp10

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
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

// The descriptors of AMQP 1.0.
const (
	openCode, beginCode, attachCode, flowCode, transferCode, dispositionCode, closeCode = 0x10, 0x11, 0x12, 0x13, 0x14, 0x15, 0x18
	acceptedCode, releasedCode, sourceCode, targetCode                                  = 0x24, 0x26, 0x28, 0x29
	mechanismsCode, initCode, outcomeCode                                               = 0x40, 0x41, 0x44
)

const null, yes, no = "\x40", "\x41", "\x42"

func number(n uint32) string { return string(binary.BigEndian.AppendUint32([]byte{0x70}, n)) }
func short(s string) string  { return string([]byte{byte(len(s))}) + s }

func described(code byte, fields ...string) string {
	content := strings.Join(fields, "")
	return string([]byte{0, 0x53, code, 0xc0, byte(len(content) + 1), byte(len(fields))}) + content
}

// fakeBroker has one link. It delivers one message to a consumer, and accepts those of a publisher unless they say "full".
type fakeBroker struct {
	conn       net.Conn
	toConsumer bool
	transfers  uint32
	settled    chan []byte // The consumer's dispositions.
}

func startFakeBroker(toConsumer bool, password string) (link.Server, *fakeBroker) {
	client, server := net.Pipe()
	b := &fakeBroker{conn: server, toConsumer: toConsumer, settled: make(chan []byte, 1)}
	go b.serve()
	dial := func(context.Context, string, string) (net.Conn, error) { return client, nil }
	return link.Server{Address: "127.0.0.1:1", User: "ann", Password: password, Timeout: time.Minute, Access: connect.Access{Dial: dial}}, b
}

func (b *fakeBroker) send(body string) {
	var kind byte
	if body[2] >= mechanismsCode {
		kind = 1 // The frame belongs to SASL.
	}
	_, _ = b.conn.Write(slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(8+len(body))), []byte{2, kind, 0, 0}, []byte(body)))
}

func (b *fakeBroker) serve() {
	defer b.conn.Close()
	r := bufio.NewReader(b.conn)
	for {
		head := make([]byte, 8)
		if _, err := io.ReadFull(r, head); err != nil {
			return
		}
		if bytes.HasPrefix(head, []byte("AMQP")) {
			_, _ = b.conn.Write(head)
			if head[4] == 3 {
				b.send(described(mechanismsCode, "\xa3"+short("PLAIN")))
			}
			continue
		}
		body := make([]byte, binary.BigEndian.Uint32(head)-8)
		if _, err := io.ReadFull(r, body); err != nil {
			return
		}
		if len(body) > 0 {
			b.answer(body)
		}
	}
}

func (b *fakeBroker) answer(body []byte) {
	switch body[2] {
	case initCode:
		if bytes.Contains(body, []byte("right")) {
			b.send(described(outcomeCode, "\x50\x00"))
		} else {
			b.send(described(outcomeCode, "\x50\x01"))
		}
	case openCode:
		b.send(described(openCode, "\xa1"+short("broker")))
	case closeCode:
		b.send(described(closeCode))
	case beginCode:
		b.send(described(beginCode, "\x60\x00\x00", number(0), number(100), number(100)))
	case attachCode:
		b.attach(body)
	case flowCode:
		if b.transfers == 0 {
			b.transfers++
			b.send(described(transferCode, number(0), number(0), "\xa0"+short("tag"), number(0)) + "\x00\x53\x77\xa1" + short("text"))
		}
	case transferCode:
		state := described(acceptedCode)
		if bytes.Contains(body, []byte("full")) {
			state = described(releasedCode)
		}
		b.send(described(dispositionCode, yes, number(b.transfers), null, yes, state))
		b.transfers++
	case dispositionCode:
		b.settled <- body
	}
}

func (b *fakeBroker) attach(request []byte) {
	const nameAt, maxMessageSize = 12, "\x53\xc8" // The name follows the descriptor and the head of a long list.
	name := string(request[nameAt : nameAt+2+int(request[nameAt+1])])
	if b.toConsumer {
		b.send(described(attachCode, name, number(0), no, "\x50\x00", null, described(sourceCode), null, null, null, number(0)))
		return
	}
	b.send(described(attachCode, name, number(0), yes, null, null, null, described(targetCode), null, null, null, maxMessageSize))
	b.send(described(flowCode, number(0), number(100), number(0), number(100), number(0), number(0), number(100)))
}

func TestOutcomesOfPublishedMessages(t *testing.T) {
	server, _ := startFakeBroker(false, "right")
	p, err := Publish(t.Context(), server, link.Destination{Name: "q"})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	outcomes, err := p.Send(t.Context(), []link.Message{{Body: []byte("a")}, {Body: []byte("full")}, {Body: make([]byte, 300)}})
	if err != nil || len(outcomes) != 3 {
		t.Fatalf("outcomes %v and error %v, want three and none", outcomes, err)
	}
	if outcomes[0] != nil || outcomes[1] == nil || remote.IsBadData(outcomes[1]) || !remote.IsBadData(outcomes[2]) {
		t.Errorf("outcomes = %v, want success, an error of the broker, and bad data", outcomes)
	}
}

func TestMessageIsAcceptedByAck(t *testing.T) {
	server, broker := startFakeBroker(true, "right")
	c, err := Consume(t.Context(), server, link.Destination{Name: "t", IsTopic: true, Prefetch: 5, Selector: "a = 1", Subscription: "s"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	m, err := c.Receive()
	if string(m.Body) != "text" || err != nil || len(broker.settled) > 0 {
		t.Fatalf("message = %q, %v with %d dispositions; want text and none", m.Body, err, len(broker.settled))
	}
	if err := c.Ack(t.Context(), []any{m.Receipt}); err != nil {
		t.Fatal(err)
	}
	if got := <-broker.settled; !bytes.Contains(got, []byte{0, 0x53, acceptedCode}) {
		t.Errorf("disposition %x, want the state accepted", got)
	}
}

func TestWrongPasswordIsPermanent(t *testing.T) {
	server, _ := startFakeBroker(false, "wrong")
	if _, err := Publish(t.Context(), server, link.Destination{}); !errors.As(err, new(*connect.PermanentError)) {
		t.Errorf("error %v, want a permanent one", err)
	}
}
