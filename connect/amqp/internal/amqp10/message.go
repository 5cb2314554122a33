// SPDX-License-Identifier: Apache-2.0

package amqp10

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/Azure/go-amqp"

	"gregor/connect/amqp/internal/link"
)

// From the AMQP JMS mapping.
const (
	typeAnnotation       = "x-opt-jms-msg-type"
	bytesMessage    int8 = 3
	textMessage     int8 = 5
	defaultPriority      = 4
)

func decode(in *amqp.Message) link.Message {
	m := link.Message{Receipt: in, Headers: link.Fields(in.ApplicationProperties)}
	m.Body, m.Text, m.Err = body(in)
	if h := in.Header; h != nil {
		m.Set(link.Priority, strconv.Itoa(int(h.Priority)))
		m.Set("redelivered", strconv.FormatBool(h.DeliveryCount > 0))
	}
	if p := in.Properties; p != nil {
		m.Set(link.MessageID, link.Text(p.MessageID))
		m.Set(link.CorrelationID, link.Text(p.CorrelationID))
		m.Set(link.ContentType, text(p.ContentType))
		m.Set(link.ReplyTo, text(p.ReplyTo))
		m.Set(link.Type, text(p.Subject))
		m.Set(link.Timestamp, text(p.CreationTime))
		m.Set("destination", text(p.To))
		m.Set("group.id", text(p.GroupID))
	}
	return m
}

// body returns maps and lists as JSON.
func body(in *amqp.Message) (_ []byte, isText bool, _ error) {
	value := in.Value
	if len(in.Sequence) > 0 {
		var items []any
		for _, section := range in.Sequence {
			items = append(items, section...)
		}
		value = items
	}
	switch v := value.(type) {
	case nil:
		return bytes.Join(in.Data, nil), false, nil
	case []byte:
		return v, false, nil
	case string:
		return []byte(v), true, nil
	}
	encoded, err := json.Marshal(value)
	if err != nil {
		return fmt.Append(nil, value), true, fmt.Errorf("the body cannot be written as JSON: %w", err)
	}
	return encoded, true, nil
}

func encode(m *link.Message, d link.Destination) *amqp.Message {
	out := &amqp.Message{
		Header:                &amqp.MessageHeader{Durable: d.Persistent, Priority: defaultPriority, TTL: d.TimeToLive},
		Properties:            properties(m),
		ApplicationProperties: make(map[string]any, len(m.Headers)),
	}
	if m.Text {
		out.Value = string(m.Body)
		out.Annotations = amqp.Annotations{typeAnnotation: textMessage}
	} else {
		out.Data, out.Annotations = [][]byte{m.Body}, amqp.Annotations{typeAnnotation: bytesMessage}
	}
	if n, ok := m.Number(link.Priority); ok {
		out.Header.Priority = uint8(min(n, 9))
	}
	for _, h := range m.Headers {
		out.ApplicationProperties[h.Name] = h.Value
	}
	return out
}

func properties(m *link.Message) *amqp.MessageProperties {
	p := &amqp.MessageProperties{
		CreationTime: new(time.Now()),
		ReplyTo:      optional(m.Get(link.ReplyTo)), Subject: optional(m.Get(link.Type)), GroupID: optional(m.Get("group.id")),
	}
	if id := m.Get(link.CorrelationID); id != "" {
		p.CorrelationID = id
	}
	return p
}

func text[T any](value *T) string {
	if value == nil {
		return ""
	}
	return link.Text(*value)
}

func optional(value string) *string {
	if value == "" {
		return nil
	}
	return &value
}
