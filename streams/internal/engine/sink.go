// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"fmt"
	"reflect"
	"slices"

	"gregor/streams/internal/format"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/serde"
	"gregor/streams/internal/task"
	"gregor/streams/internal/testhook"
)

// Partitioner is the function of the option PartitionBy.
type Partitioner func(k, v Ref, partitions int) int

// To writes the stream to a topic.
func (s *Stream) To(c *Call, topic string) {
	s.sink(c, c.topic(topic), s.with(c), s.takePartitioner(c))
}

// ToEach writes each record to the topic that a function names.
func (s *Stream) ToEach(c *Call, topic func(Record) string) {
	n := c.node()
	with := s.with(c)
	partition := s.takePartitioner(c)
	n.Sink = &plan.Topic{Site: c.site}
	c.checkWritten(with.key, with.value)
	s.topology.dynamic = append(s.topology.dynamic, func(name string) testhook.Codecs { return with.at(name).hook() })
	s.feed(c, n, func(t *task.Task) flow {
		writers := map[string]flow{}
		return func(k, v Ref, m meta) {
			name := topic(recordOf(k, v, m))
			if writers[name] == nil {
				task.Raise(task.Processing, ValidName("topic", name))
				writers[name] = with.at(name).writer(t, name, partition)
			}
			writers[name](k, v, m)
		}
	})
}

// Repartition passes the stream through an internal topic.
func (s *Stream) Repartition(c *Call, name string) *Stream {
	topic := c.repartitionTopic(name, "-repartition", c.partitions())
	with := s.with(c)
	s.sink(c, topic, with, s.takePartitioner(c))
	return source(c, topic, with, nil)
}

// byKey repartitions the stream if its keys have changed or a partition count is given.
func (s *Stream) byKey(c *Call, name string, partitions int32) *Stream {
	if !s.rekeyed && partitions == 0 {
		return s
	}
	topic := c.repartitionTopic(name, "-repartition", partitions)
	s.sink(c, topic, s.serdes, nil)
	return source(c, topic, s.serdes, nil)
}

func (s *Stream) sink(c *Call, topic *plan.Topic, with serdes, partition Partitioner) {
	n, codec := c.node(), with.publishedAt(c.topology, topic.Name)
	n.Sink = topic
	c.checkWritten(with.key, with.value)
	s.feed(c, n, func(t *task.Task) flow {
		write := codec.writer(t, topic.Name, partition)
		if !topic.Repartition || s.topology.nullKeys[n] {
			return write
		}
		return func(k, v Ref, m meta) {
			if m.hasKey() {
				write(k, v, m)
			} else {
				t.Drop(n, task.NullKey)
			}
		}
	})
}

// keepNullKeys makes all repartitions before n pass on records without a key (KIP-962).
func (t *Topology) keepNullKeys(n *plan.Node) {
	if t.nullKeys[n] {
		return
	}
	t.nullKeys[n] = true
	for _, earlier := range t.nodes {
		if slices.Contains(n.Parents, earlier) || (n.Source != nil && earlier.Sink == n.Source) {
			t.keepNullKeys(earlier)
		}
	}
}

func (s *Stream) takePartitioner(c *Call) Partitioner {
	return takeFunction[Partitioner](c, "PartitionBy", s.key.Reflect, s.value.Reflect, reflect.TypeFor[int]())
}

func (c codecs) writer(t *task.Task, topic string, partition Partitioner) flow {
	keys, values := c.key.Coder(t), c.value.Coder(t)
	return func(k, v Ref, m meta) {
		o := output(topic, keys.Optional(k, m.hasKey()), values.Optional(v, m.hasValue()), m)
		if partition == nil {
			o.Partition = defaultPartition(t, topic, c.key, o.Key)
		} else {
			count := int(partitionCount(t, topic))
			p := partition(k, v, count)
			if p < 0 || p >= count {
				task.Raise(task.Processing, fmt.Errorf("PartitionBy returned %d, but topic %q has %d partitions", p, topic, count))
			}
			o.Partition = int32(p)
		}
		t.Send(o)
	}
}

func output(topic string, key, value []byte, m meta) task.Output {
	return task.Output{Topic: topic, Partition: task.ByKey, Key: key, Value: value, Headers: m.Headers, Time: m.Time}
}

// defaultPartition keeps all windows of a key in one partition.
func defaultPartition(t *task.Task, topic string, codec *serde.Codec, key []byte) int32 {
	if w, ok := codec.Serde.(WindowedKeys); ok && key != nil {
		return format.Partition(w.PlainKey(key), partitionCount(t, topic))
	}
	return task.ByKey
}

func partitionCount(t *task.Task, topic string) int32 {
	n, err := t.Config().Partitions(topic)
	task.Abort(err)
	return n
}

// LateHeader is the header that LateTo adds. Its value is the name of the
// aggregation or join whose windows had closed.
const LateHeader = task.LateHeader

func (c *Call) lateTopic() *plan.Topic {
	if name, ok := take[string](c, "LateTo"); ok {
		return c.topic(name)
	}
	return nil
}

// lateSink counts the records that are too late for n, and sends them to its topic if it has one.
func (s *Stream) lateSink(n *plan.Node, name string) func(*task.Task) flow {
	if n.Late == nil {
		return func(t *task.Task) flow { return func(_, _ Ref, m meta) { t.DropLate(n, name, m.Time) } }
	}
	codec := s.publishedAt(s.topology, n.Late.Name)
	return func(t *task.Task) flow {
		write := codec.writer(t, n.Late.Name, nil)
		return func(k, v Ref, m meta) {
			m.Headers = append(slices.Clip(m.Headers), task.Header{Key: LateHeader, Value: []byte(name)})
			write(k, v, m)
			t.DropLate(n, name, m.Time)
		}
	}
}
