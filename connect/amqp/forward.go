// SPDX-License-Identifier: Apache-2.0

package amqp

import (
	"strconv"
	"strings"

	"gregor/connect"
	"gregor/connect/amqp/internal/link"
	"gregor/connect/internal/remote"
	"gregor/internal/service/connect/convert"
)

// forwarding says which parts of a record go into a message besides its value.
type forwarding struct {
	prefix                 string
	key, metadata, headers bool
}

func forwardingSettings(prefix string) []connect.Setting {
	return []connect.Setting{
		{Name: prefix + "forward.kafka.key", Type: connect.SettingBoolean, Default: "false", Doc: "Send the key as the correlation id."},
		{Name: prefix + "forward.kafka.metadata", Type: connect.SettingBoolean, Default: "false", Doc: "Add the headers KAFKA_TOPIC, KAFKA_PARTITION and KAFKA_OFFSET."},
		{Name: prefix + "forward.kafka.headers", Type: connect.SettingBoolean, Default: "false", Doc: "Send headers as text. Those named " + prefix + "* become message properties."},
	}
}

func newForwarding(c connect.Config, prefix string) forwarding {
	c = c.Prefixed(prefix + "forward.kafka.")
	return forwarding{prefix: prefix, key: c.Bool("key"), metadata: c.Bool("metadata"), headers: c.Bool("headers")}
}

func (f forwarding) message(r *connect.Record) (m link.Message, err error) {
	m.Topic = r.Topic
	if f.headers {
		for _, h := range r.Headers {
			if name, ok := strings.CutPrefix(h.Key, f.prefix); ok {
				m.Set(name, asText(h.Data))
			} else {
				m.Headers = append(m.Headers, link.Field{Name: h.Key, Value: asText(h.Data)})
			}
		}
	}
	if f.metadata {
		m.Headers = append(m.Headers,
			link.Field{Name: "KAFKA_TOPIC", Value: r.Origin.Topic},
			link.Field{Name: "KAFKA_PARTITION", Value: strconv.Itoa(int(r.Origin.Partition))},
			link.Field{Name: "KAFKA_OFFSET", Value: strconv.FormatInt(r.Offset, 10)})
	}
	if f.key {
		m.Set(link.CorrelationID, asText(r.Key))
	}
	m.Body, err = remote.Body(r.Value)
	return m, err
}

func asText(d connect.Data) string {
	switch d.Value.(type) {
	case nil, string, []byte:
		return link.Text(d.Value)
	}
	return convert.HeaderText(d)
}
