// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/dump"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

const (
	formatterPackage      = "org.apache.kafka.tools.consumer."
	defaultFormatterClass = formatterPackage + "DefaultMessageFormatter"
)

// formatter prints one record.
type formatter interface {
	Print(w io.Writer, r *kgo.Record) error
}

func newFormatter(e *Env, class string, p client.Properties) (formatter, error) {
	name, ok := strings.CutPrefix(class, formatterPackage)
	if !ok {
		return nil, fmt.Errorf("%s", class)
	}
	switch name {
	case "DefaultMessageFormatter":
		return newDefaultFormatter(e, p), nil
	case "LoggingMessageFormatter":
		return &loggingFormatter{newDefaultFormatter(e, p), e}, nil
	case "NoOpMessageFormatter":
		return noFormatter{}, nil
	case "OffsetsMessageFormatter":
		return dump.CommittedOffsets, nil
	case "GroupMetadataMessageFormatter":
		return dump.GroupMetadata, nil
	case "TransactionLogMessageFormatter":
		return dump.TransactionLog, nil
	case "ShareGroupMessageFormatter":
		return dump.ShareGroupMetadata, nil
	case "group.share.ShareGroupStateMessageFormatter":
		return dump.ShareGroupState, nil
	}
	return nil, fmt.Errorf("%s", class)
}

type noFormatter struct{}

func (noFormatter) Print(io.Writer, *kgo.Record) error { return nil }

// defaultFormatter prints the columns asked for with a separator between.
type defaultFormatter struct {
	timestamp, key, value, partition, offset, delivery, epoch, headers bool

	keySep, lineSep, headersSep, null string

	keyText, valueText, headersText deserializer
}

// deserializer gives the text of bytes; nil prints them as they are.
type deserializer func([]byte) (string, error)

func newDefaultFormatter(e *Env, p client.Properties) *defaultFormatter {
	yes := func(name string, byDefault bool) bool {
		v, set := p[name]
		if !set {
			return byDefault
		}
		return strings.EqualFold(strings.TrimSpace(v), "true")
	}
	text := func(name, byDefault string) string {
		if v, set := p[name]; set {
			return v
		}
		return byDefault
	}
	class := func(name string) deserializer {
		c, set := p[name]
		if !set {
			return nil
		}
		d, ok := deserializers[c]
		if !ok {
			e.warnf("The deserializer %s is not known; bytes are printed as they are.", c)
		}
		return d
	}
	return &defaultFormatter{
		timestamp: yes("print.timestamp", false), key: yes("print.key", false), value: yes("print.value", true),
		partition: yes("print.partition", false), offset: yes("print.offset", false), delivery: yes("print.delivery", false),
		epoch: yes("print.epoch", false), headers: yes("print.headers", false),
		keySep: text("key.separator", "\t"), lineSep: text("line.separator", "\n"),
		headersSep: text("headers.separator", ","), null: text("null.literal", "null"),
		keyText: class("key.deserializer"), valueText: class("value.deserializer"), headersText: class("headers.deserializer"),
	}
}

func (f *defaultFormatter) Print(w io.Writer, r *kgo.Record) error {
	text := func(d deserializer, b []byte) (string, error) {
		if b == nil {
			b = []byte(f.null)
		}
		if d == nil {
			return string(b), nil
		}
		return d(b)
	}

	// Each column brings its text; the separator after it depends on whether
	// another column follows.
	columns := []struct {
		on   bool
		text func() (string, error)
	}{
		{f.timestamp, func() (string, error) { return timestampText(r), nil }},
		{f.partition, func() (string, error) { return fmt.Sprintf("Partition:%d", r.Partition), nil }},
		{f.offset, func() (string, error) { return fmt.Sprintf("Offset:%d", r.Offset), nil }},
		{f.delivery, func() (string, error) {
			if n := r.DeliveryCount(); n > 0 {
				return fmt.Sprintf("Delivery:%d", n), nil
			}
			return "Delivery:NOT_PRESENT", nil
		}},
		// Kafka's console consumers drop the epoch before they print.
		{f.epoch, func() (string, error) { return "Epoch:NOT_PRESENT", nil }},
		{f.headers, func() (string, error) {
			if len(r.Headers) == 0 {
				return "NO_HEADERS", nil
			}
			var words []string
			for _, h := range r.Headers {
				v, err := text(f.headersText, h.Value)
				if err != nil {
					return "", err
				}
				words = append(words, h.Key+":"+v)
			}
			return strings.Join(words, f.headersSep), nil
		}},
		{f.key, func() (string, error) { return text(f.keyText, r.Key) }},
		{f.value, func() (string, error) { return text(f.valueText, r.Value) }},
	}

	last := -1
	for i, c := range columns {
		if c.on {
			last = i
		}
	}
	for i, c := range columns {
		if !c.on {
			continue
		}
		s, err := c.text()
		if err != nil {
			return err
		}
		if i == last {
			s += f.lineSep
		} else {
			s += f.keySep
		}
		_, _ = io.WriteString(w, s) // the next flush sees what failed
	}
	return nil
}

func timestampText(r *kgo.Record) string {
	switch r.Attrs.TimestampType() {
	case 0:
		return "CreateTime:" + strconv.FormatInt(r.Timestamp.UnixMilli(), 10)
	case 1:
		return "LogAppendTime:" + strconv.FormatInt(r.Timestamp.UnixMilli(), 10)
	}
	return "NO_TIMESTAMP"
}

// loggingFormatter prints as the default one and says the same to the log,
// which for a tool is standard error.
type loggingFormatter struct {
	*defaultFormatter
	env *Env
}

func (f *loggingFormatter) Print(w io.Writer, r *kgo.Record) error {
	if err := f.defaultFormatter.Print(w, r); err != nil {
		return err
	}
	key, value := "null ", "null"
	if r.Key != nil {
		key = string(r.Key) + ", "
	}
	if r.Value != nil {
		value = string(r.Value)
	}
	f.env.warnf("%s, key:%svalue:%s", timestampText(r), key, value)
	return nil
}

const serdes = "org.apache.kafka.common.serialization."

// deserializers are Kafka's own, by class.
var deserializers = map[string]deserializer{
	serdes + "StringDeserializer":    func(b []byte) (string, error) { return string(b), nil },
	serdes + "ByteArrayDeserializer": func(b []byte) (string, error) { return string(b), nil },
	serdes + "BytesDeserializer":     func(b []byte) (string, error) { return java.Bytes(b), nil },
	serdes + "ByteBufferDeserializer": func(b []byte) (string, error) {
		return fmt.Sprintf("java.nio.HeapByteBuffer[pos=0 lim=%d cap=%d]", len(b), len(b)), nil
	},
	serdes + "ShortDeserializer": fixedSize(2, func(b []byte) string { return strconv.Itoa(int(int16(binary.BigEndian.Uint16(b)))) }),
	serdes + "IntegerDeserializer": fixedSize(4, func(b []byte) string {
		return strconv.Itoa(int(int32(binary.BigEndian.Uint32(b))))
	}),
	serdes + "LongDeserializer": fixedSize(8, func(b []byte) string {
		return strconv.FormatInt(int64(binary.BigEndian.Uint64(b)), 10)
	}),
	serdes + "FloatDeserializer": fixedSize(4, func(b []byte) string {
		return java.Float(float64(math.Float32frombits(binary.BigEndian.Uint32(b))), 32)
	}),
	serdes + "DoubleDeserializer": fixedSize(8, func(b []byte) string {
		return java.Float(math.Float64frombits(binary.BigEndian.Uint64(b)), 64)
	}),
	serdes + "BooleanDeserializer": func(b []byte) (string, error) {
		if len(b) != 1 || b[0] > 1 {
			return "", fmt.Errorf("Size of data received by BooleanDeserializer is not 1, or it is neither 0 nor 1")
		}
		return strconv.FormatBool(b[0] == 1), nil
	},
	serdes + "UUIDDeserializer": func(b []byte) (string, error) { return strings.ToLower(string(b)), nil },
}

func fixedSize(n int, text func([]byte) string) deserializer {
	return func(b []byte) (string, error) {
		if len(b) != n {
			return "", fmt.Errorf("Size of data received by deserializer is not %d", n)
		}
		return text(b), nil
	}
}
