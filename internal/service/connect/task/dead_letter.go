// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/client/bykey"
	"gregor/internal/service/connect/convert"
)

// The headers of a dead letter (docs/formats/connect-dead-letters.md).
const (
	contextPrefix = "__connect.errors." // Kafka: runtime/errors/DeadLetterQueueReporter.java
	ownPrefix     = "__gregor.errors."
	headerFormat  = ownPrefix + "format"
	headerOmitted = ownPrefix + "omitted.bytes"
	headerReplay  = "__gregor.replay.connector" // on a replayed record: the only sink that takes it

	formatJSON       = "json"       // a source's record before transforms
	formatSerialized = "serialized" // a source's record as the broker refused it
)

// letter is a bad record.
type letter struct {
	record *kgo.Record
	format string // empty for a sink's
}

func (l letter) where() string {
	if l.format != "" {
		return "a record for topic " + l.record.Topic
	}
	return fmt.Sprintf("offset %d of %s-%d", l.record.Offset, l.record.Topic, l.record.Partition)
}

// envelopeConverter writes and reads data with its schema, so that a replay gets the record that the source made.
func envelopeConverter() connect.Converter {
	// valid settings
	c, _ := convert.New(convert.JSONClass, map[string]string{
		"schemas.enable": "true", "replace.null.with.default": "false",
	}, convert.Options{})
	return c
}

func sourceLetter(r *connect.Record) letter {
	envelope := envelopeConverter()
	encode := func(d connect.Data) []byte {
		if _, isBytes := d.Value.([]byte); isBytes && d.Schema == nil {
			d.Schema = &connect.Schema{Kind: connect.KindBytes}
		}
		b, err := envelope.Encode(r.Topic, new([]connect.Header), d)
		if err != nil { // The data contradicts its schema, so only its text is kept.
			b, _ = envelope.Encode(r.Topic, new([]connect.Header), connect.Data{Value: string(convert.AppendText(nil, d.Value))})
		}
		return b
	}
	out := &kgo.Record{Topic: r.Topic, Partition: r.Partition, Timestamp: r.Time, Key: encode(r.Key), Value: encode(r.Value)}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: h.Key, Value: encode(h.Data)})
	}
	return letter{out, formatJSON}
}

// deadLetter returns the record for the dead letter queue.
func (a *attempt) deadLetter(l letter, failure *stageError) *kgo.Record {
	in := l.record
	out := &kgo.Record{
		Topic: a.config.String(deadLetterTopic), Partition: -1, Key: in.Key, Value: in.Value,
		Headers: slices.DeleteFunc(slices.Clone(in.Headers), bykey.IsCondition),
	}
	if in.Timestamp.Unix() >= 0 && !in.Timestamp.After(time.Now()) { // A broker refuses times far ahead.
		out.Timestamp = in.Timestamp
	}
	if !a.config.Bool("errors.deadletterqueue.context.headers.enable") {
		return out
	}
	add := func(name string, value any) { addHeader(out, contextPrefix+name, value) }
	add("topic", in.Topic)
	add("partition", in.Partition)
	if l.format == "" {
		add("offset", in.Offset)
	} else {
		addHeader(out, headerFormat, l.format)
	}
	add("connector.name", a.name())
	add("task.id", a.handle.spec.Index)
	add("stage", failure.stage)
	add("class.name", failure.class)
	add("exception.class.name", "org.apache.kafka.connect.errors.DataException")
	add("exception.message", fmt.Sprintf("%.4096s", a.secrets.Hide(fmt.Sprint(failure.cause))))
	add("exception.stacktrace", fmt.Sprintf("%.4096s", a.secrets.Hide(failure.Error())))
	return out
}

func addHeader(r *kgo.Record, key string, value any) {
	r.Headers = append(r.Headers, kgo.RecordHeader{Key: key, Value: fmt.Append(nil, value)})
}

func lastHeader(r *kgo.Record, key string) string {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == key {
			return string(h.Value)
		}
	}
	return ""
}

func isContextHeader(h kgo.RecordHeader) bool { return hasAnyPrefix(h.Key, contextPrefix, ownPrefix) }
