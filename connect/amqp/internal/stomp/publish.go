// SPDX-License-Identifier: Apache-2.0

package stomp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/connect/amqp/internal/link"
	"gregor/connect/internal/remote"
)

const (
	// window is the number of messages between reads. Their receipts must fit into the socket's buffers.
	window = 500
	// ActiveMQ closes the connection at more than this.
	maxHeaderLine, maxHeaders = 10 << 10, 1000
)

type publisher struct {
	connection
	destination link.Destination
}

// Publish connects to send to a destination.
func Publish(ctx context.Context, s link.Server, d link.Destination) (link.Sender, error) {
	return link.Open(ctx, s, func(socket net.Conn) (link.Sender, error) {
		p := &publisher{destination: d}
		return p, p.open(socket, s, "")
	})
}

func (p *publisher) Send(ctx context.Context, messages []link.Message) (outcomes []error, _ error) {
	defer link.CloseOnCancel(ctx, p.socket)()
	for part := range slices.Chunk(messages, window) {
		more, err := p.sendWindow(part)
		outcomes = append(outcomes, more...)
		if err != nil {
			return outcomes, err
		}
	}
	return outcomes, nil
}

var errNoReceipt = errors.New("the broker sent no receipt")

func (p *publisher) sendWindow(messages []link.Message) ([]error, error) {
	outcomes := make([]error, len(messages))
	var frames []frame
	for i := range messages {
		f := encode(&messages[i], p.destination)
		f.add("receipt", strconv.Itoa(i))
		outcomes[i] = remote.BadData(checkHeaders(f))
		if outcomes[i] == nil {
			frames = append(frames, f)
			outcomes[i] = errNoReceipt
		}
	}
	if err := p.write(frames...); err != nil {
		return nil, err
	}
	for range frames {
		f, err := p.read()
		if err != nil {
			return outcomes, err
		}
		if i, err := strconv.Atoi(f.get("receipt-id")); err == nil && i >= 0 && i < len(outcomes) {
			outcomes[i] = nil
		}
	}
	return outcomes, nil
}

func encode(m *link.Message, d link.Destination) frame {
	f := frame{command: "SEND", body: m.Body}
	f.add("destination", path(d))
	f.add("persistent", strconv.FormatBool(d.Persistent))
	if !m.Text || bytes.IndexByte(m.Body, 0) >= 0 { // Without a length, a zero byte would end the frame.
		f.add("content-length", strconv.Itoa(len(m.Body)))
	}
	if d.TimeToLive > 0 {
		f.add("expires", link.Text(time.Now().Add(d.TimeToLive)))
	}
	if n, ok := m.Number(link.Priority); ok {
		f.add("priority", link.Text(min(n, 9)))
	}
	f.add("correlation-id", m.Get(link.CorrelationID))
	f.add("reply-to", m.Get(link.ReplyTo))
	f.add("type", m.Get(link.Type))
	f.add("JMSXGroupID", m.Get("group.id"))
	for _, h := range m.Headers {
		if _, reserved := property(strings.TrimSpace(h.Name)); reserved {
			h.Name = link.ReservedPrefix + h.Name
		}
		f.headers = append(f.headers, h)
	}
	return f
}

func checkHeaders(f frame) error {
	if len(f.headers) > maxHeaders {
		return fmt.Errorf("the message has more than %d headers", maxHeaders)
	}
	for _, h := range f.headers {
		if line := escaper.Replace(h.Name + h.Value); len(line) >= maxHeaderLine || strings.Contains(line, "\x00") {
			return fmt.Errorf("header %.40q has a zero byte or more than %d bytes, which STOMP cannot carry", h.Name, maxHeaderLine)
		}
	}
	return nil
}

func (p *publisher) Close() {
	link.Shutdown(p.socket, func() error { return p.write(frame{command: "DISCONNECT"}) })
}
