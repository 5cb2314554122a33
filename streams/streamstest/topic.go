// SPDX-License-Identifier: Apache-2.0

package streamstest

import (
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"gregor/streams"
	"gregor/streams/internal/serde"
	"gregor/streams/internal/task"
	"gregor/streams/internal/testhook"
)

// Pipe writes and reads a topic.
type Pipe[K, V any] struct {
	driver *Driver
	topic  string
	key    serde.Codec[K]
	value  serde.Codec[V]
}

// Topic returns a topic with the serdes that the topology uses for it. With
// []byte as a type, any topic gives and takes its plain bytes. Changelogs and
// the dead-letter topic have the default serdes of K and V.
func Topic[K, V any](d *Driver, name string) *Pipe[K, V] {
	d.t.Helper()
	uses := slices.Clone(d.inside.Topics[name])
	for _, at := range d.inside.Dynamic {
		uses = append(uses, at(name))
	}
	if name == d.config.DeadLetter || d.partitions[name] > 0 && d.inside.Topics[name] == nil {
		uses = []testhook.Codecs{{Key: serde.NewCodec(serde.Default[K]()), Value: serde.NewCodec(serde.Default[V]())}}
	}
	if len(uses) == 0 {
		d.t.Fatalf("the topology has no topic %q, only %q", name, slices.Sorted(maps.Keys(d.inside.Topics)))
	}
	for _, use := range uses {
		key, keyFits := codec[K](use.Key)
		value, valueFits := codec[V](use.Value)
		if keyFits && valueFits {
			return &Pipe[K, V]{d, name, key, value}
		}
	}
	d.t.Fatalf("topic %q has the types %s, not [%v, %v]", name, uses[0].Types, reflect.TypeFor[K](), reflect.TypeFor[V]())
	return nil
}

func codec[T any](declared any) (serde.Codec[T], bool) {
	if raw, ok := any(serde.NewCodec(serde.Default[[]byte]())).(serde.Codec[T]); ok {
		return raw, true
	}
	c, ok := declared.(serde.Codec[T])
	return c, ok
}

// Send sends a record with the time of the wall clock.
func (p *Pipe[K, V]) Send(k K, v V) {
	p.driver.t.Helper()
	p.SendRecord(streams.Record[K, V]{Key: k, Value: v})
}

// SendAt sends a record with a timestamp.
func (p *Pipe[K, V]) SendAt(at time.Time, k K, v V) {
	p.driver.t.Helper()
	p.SendRecord(streams.Record[K, V]{Key: k, Value: v, Time: at})
}

// Delete sends a tombstone with the time of the wall clock.
func (p *Pipe[K, V]) Delete(k K) {
	p.driver.t.Helper()
	p.SendRecord(streams.Record[K, V]{Key: k, Null: streams.NullValue})
}

// SendRecord sends a record. If its Time is zero, it gets that of the wall clock.
func (p *Pipe[K, V]) SendRecord(r streams.Record[K, V]) {
	d := p.driver
	d.t.Helper()
	if d.partitions[p.topic] == 0 {
		d.t.Fatalf("the topology does not read topic %q", p.topic)
	}
	m := message{p.topic, task.ByKey, task.Record{Headers: slices.Clone(r.Headers), Time: d.now}}
	if !r.Time.IsZero() {
		m.Time = r.Time.UnixMilli()
	}
	if r.Null&streams.NullKey == 0 {
		m.Key = encode(d.t, p.key, r.Key)
	}
	if r.Null&streams.NullValue == 0 {
		m.Value = encode(d.t, p.value, r.Value)
	}
	if d.err != nil {
		d.t.Fatalf("the application has stopped: %v", d.err)
	}
	d.do(func() { d.send(m) })
}

// Read returns the records that were committed to the topic since it was last read.
func (p *Pipe[K, V]) Read() []streams.Record[K, V] {
	p.driver.t.Helper()
	l := p.driver.log(p.topic)
	from := l.read
	l.read = l.committed
	return p.records(l.messages[from:l.committed])
}

func (p *Pipe[K, V]) records(messages []message) (records []streams.Record[K, V]) {
	t := p.driver.t
	t.Helper()
	for _, m := range messages {
		r := streams.Record[K, V]{
			Key: decode(t, p.key, m.Key), Value: decode(t, p.value, m.Value), Time: time.UnixMilli(m.Time).UTC(),
			Headers: m.Headers,
		}
		if m.Key == nil {
			r.Null |= streams.NullKey
		}
		if m.Value == nil {
			r.Null |= streams.NullValue
		}
		records = append(records, r)
	}
	return records
}

// Latest returns what a topic would hold after compaction, whatever was read from it.
func Latest[K comparable, V any](d *Driver, topic string) map[K]V {
	d.t.Helper()
	latest, l := map[K]V{}, d.log(topic)
	for _, r := range Topic[K, V](d, topic).records(l.messages[:l.committed]) {
		switch r.Null {
		case 0:
			latest[r.Key] = r.Value
		case streams.NullValue:
			delete(latest, r.Key)
		}
	}
	return latest
}

func encode[T any](t testing.TB, c serde.Codec[T], v T) []byte {
	if c.IsNil(v) {
		return nil
	}
	b, err := c.Append([]byte{}, v)
	if err != nil {
		t.Helper()
		t.Fatalf("cannot encode %v: %v", v, err)
	}
	return b
}

func decode[T any](t testing.TB, c serde.Codec[T], b []byte) (v T) {
	if b == nil {
		return v
	}
	v, err := c.Decode(b)
	if err != nil {
		t.Helper()
		t.Fatalf("cannot decode %q as %T: %v", b, v, err)
	}
	return v
}
