// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// To writes the stream to a topic.
//
// Options: [Key], [Value], [PartitionBy].
func (s *Stream[K, V]) To(topic string, o ...Option) {
	s.engine.To(call(s.engine, "To", o), topic)
}

// ToEach writes each record to the topic that a function names. The topics must exist.
//
// Options: [Key], [Value], [PartitionBy].
func (s *Stream[K, V]) ToEach(topic func(Record[K, V]) string, o ...Option) {
	s.engine.ToEach(call(s.engine, "ToEach", o, topic), func(r engine.Record) string { return topic(recordOf[K, V](r)) })
}

// Repartition passes the stream through the internal topic
// <app>-<name>-repartition, so that equal keys meet in one task. Records without
// a key are dropped, unless a left or outer join, a processor or Distinct follows.
//
// Options: [Key], [Value], [Partitions], [PartitionBy].
func (s *Stream[K, V]) Repartition(name string, o ...Option) *Stream[K, V] {
	return &Stream[K, V]{s.engine.Repartition(call(s.engine, "Repartition", o), name)}
}

// LateHeader is the header "__streams.late", which [LateTo] adds. Its value is the name of the
// aggregation or join whose windows had closed.
const LateHeader = engine.LateHeader
