// SPDX-License-Identifier: Apache-2.0

package streamstest

import (
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"gregor/streams"
	"gregor/streams/internal/format"
	"gregor/streams/internal/serde"
	"gregor/streams/internal/task"
	"gregor/streams/internal/testhook"
)

// Pipe lets a test send records to one topic of a [Driver], and read that topic's records. [Topic]
// creates a Pipe.
type Pipe[K, V any] struct {
	driver *Driver
	topic  string
	key    *serde.Codec
	value  *serde.Codec
}

// Topic returns a [Pipe] for the named topic, with the serdes that the topology uses for that
// topic. If K or V is []byte, the pipe passes those bytes unchanged, whatever the topic's types
// are. Changelogs, the dead-letter topic and [Config.LateTopic] use the default serdes of K and V.
// An unknown topic or a wrong type fails the test.
func Topic[K, V any](d *Driver, name string) *Pipe[K, V] {
	d.t.Helper()
	c := d.codecs(name, testhook.Codecs{Key: serde.NewCodec(serde.Default[K]()), Value: serde.NewCodec(serde.Default[V]())})
	return &Pipe[K, V]{driver: d, topic: name, key: c.Key, value: c.Value}
}

// codecs returns the codecs of a topic for the types that have the given defaults.
func (d *Driver) codecs(name string, defaults testhook.Codecs) testhook.Codecs {
	d.t.Helper()
	uses := slices.Clone(d.inside.Topics[name])
	for _, at := range d.inside.Dynamic {
		uses = append(uses, at(name))
	}
	if name == d.config.DeadLetter || name == d.config.LateTopic || (d.partitions[name] > 0 && d.inside.Topics[name] == nil) {
		uses = []testhook.Codecs{defaults}
	}
	if len(uses) == 0 {
		d.t.Fatalf("the topology has no topic %q, only %q", name, slices.Sorted(maps.Keys(d.inside.Topics)))
	}
	for _, use := range uses {
		key, keyFits := codec(use.Key, defaults.Key)
		value, valueFits := codec(use.Value, defaults.Value)
		if keyFits && valueFits {
			return testhook.Codecs{Key: key, Value: value}
		}
	}
	d.t.Fatalf("topic %q has the types [%v, %v], not [%v, %v]",
		name, uses[0].Key.Reflect, uses[0].Value.Reflect, defaults.Key.Reflect, defaults.Value.Reflect)
	return defaults
}

// codec returns the codec for a test's type, and reports whether that fits the declared one.
func codec(declared, byDefault *serde.Codec) (*serde.Codec, bool) {
	if byDefault.Reflect == reflect.TypeFor[[]byte]() {
		return byDefault, true
	}
	return declared, declared.Reflect == byDefault.Reflect
}

// Send writes a record to the topic for the topology to process. The record's timestamp is
// [Driver.Now].
func (p *Pipe[K, V]) Send(k K, v V) {
	p.driver.t.Helper()
	p.SendRecord(streams.Record[K, V]{Key: k, Value: v})
}

// SendAt writes a record with the given timestamp to the topic, for the topology to process.
func (p *Pipe[K, V]) SendAt(at time.Time, k K, v V) {
	p.driver.t.Helper()
	p.SendRecord(streams.Record[K, V]{Key: k, Value: v, Time: at})
}

// Delete writes a tombstone for the key to the topic. The tombstone's timestamp is [Driver.Now].
func (p *Pipe[K, V]) Delete(k K) {
	p.driver.t.Helper()
	p.SendRecord(streams.Record[K, V]{Key: k, Null: streams.NullValue})
}

// SendRecord writes a record, which may have headers or a null key or value, to the topic. If
// r.Time is zero, the timestamp is [Driver.Now].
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
		m.Key = encode(d.t, p.key, &r.Key)
	}
	if r.Null&streams.NullValue == 0 {
		m.Value = encode(d.t, p.value, &r.Value)
	}
	if d.err != nil {
		d.t.Fatalf("the application has stopped: %v", d.err)
	}
	d.do(func() { d.send(m) })
}

// Read returns the topic's committed records that no earlier Read has returned. All pipes of a
// topic share one read position.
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
			Key: decode[K](t, p.key, m.Key), Value: decode[V](t, p.value, m.Value), Time: time.UnixMilli(m.Time).UTC(),
			Headers: format.WithoutStamps(slices.Clone(m.Headers)),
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

// Latest returns the last committed value of each key in a topic, as compaction would leave it.
// Deleted keys and records without a key are left out. Calls of [Pipe.Read] do not affect the
// result.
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

func encode(t testing.TB, c *serde.Codec, v serde.Ref) []byte {
	if c.IsNil(v) {
		return nil
	}
	b, err := c.Append([]byte{}, v)
	if err != nil {
		t.Helper()
		t.Fatalf("cannot encode %v: %v", serde.Deref(v), err)
	}
	return b
}

func decode[T any](t testing.TB, c *serde.Codec, b []byte) (v T) {
	if b == nil {
		return v
	}
	if err := c.Decode(b, &v); err != nil {
		t.Helper()
		t.Fatalf("cannot decode %q as %T: %v", b, v, err)
	}
	return v
}
