// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"errors"
	"fmt"
	"time"

	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
)

// From reads a topic as a stream. A topology reads each topic once; the stream
// may feed any number of operators.
//
// Options: [Key], [Value], [TimeOf], [StartAt], [StartAtLatest].
func From[K, V any](t *Topology, topic string, o ...Option) *Stream[K, V] {
	return from[K, V](t.call("From", o), topic)
}

// TableFrom reads a topic as a table: each record replaces the value of its
// key, and a tombstone deletes it.
//
// Options: those of [From], [History], [InMemory].
func TableFrom[K, V any](t *Topology, topic, store string, o ...Option) *Table[K, V] {
	c := t.call("TableFrom", o)
	return from[K, V](c, topic).toTable(c, store)
}

func from[K, V any](c *call, name string) *Stream[K, V] {
	topic := c.topic(name)
	topic.Start.Time, _ = take[time.Time](c, "StartAt")
	if topic.Start.Time.IsZero() {
		topic.Start.Latest, _ = take[bool](c, "StartAtLatest")
	}
	eventTime, _ := take[func(V) time.Time](c, "TimeOf")
	return source(c, topic, serdesOf[K, V](c.topology).with(c), eventTime)
}

const readOnce = "read a topic once, and use the result several times"

func source[K, V any](c *call, topic *plan.Topic, s serdes[K, V], eventTime func(V) time.Time) *Stream[K, V] {
	if topic.Repartition {
		c.claim("topic", topic.Name, "give this one a name of its own with Repartition")
	} else {
		c.claim("topic", topic.Name, readOnce)
	}
	out, codec := newPort[K, V](c), s.publishedAt(c.topology, topic.Name)
	out.node.Source = topic
	c.topology.sources[out.node] = func(t *task.Task) task.Source {
		next := out.open(t)
		keys := codec.key.Coder()
		values := codec.value.Coder()
		decodeValues := eventTime != nil || out.ignoring < len(out.consumers)
		var (
			k K
			v V
			m meta
		)
		decode := func(r *task.Record) int64 {
			k = keys.Value(r.Key)
			m.Time = r.Time
			m.Headers = r.Headers
			m.null = 0
			if r.Key == nil || keys.IsNil(k) {
				m.null = NullKey
			}
			if decodeValues {
				v = values.Value(r.Value)
			}
			if r.Value == nil || decodeValues && values.IsNil(v) {
				m.null |= NullValue
			}
			if eventTime != nil && m.hasValue() {
				m.Time = validTime(task.Decoding, eventTime(v))
			} else if m.Time < 0 {
				task.Raise(task.Decoding, errors.New("the record has no timestamp: give the source the option TimeOf"))
			}
			return m.Time
		}
		received := t.Counter(out.node)
		return task.Source{Decode: decode, Forward: func() {
			*received++
			next(k, v, m)
		}}
	}
	return &Stream[K, V]{port: out, serdes: s}
}

func validTime(stage Stage, t time.Time) int64 {
	millis := t.UnixMilli()
	if millis < 0 {
		task.Raise(stage, fmt.Errorf("the time %s is before 1970", t.Format(time.RFC3339)))
	}
	return millis
}
