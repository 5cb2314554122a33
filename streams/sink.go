// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// To writes the stream to a topic.
//
// Options: [Key], [Value], [PartitionBy].
func (s *Stream[K, V]) To(topic string, o ...Option) {
	s.engine.To(call(s.engine, "To", o), topic)
}

// ToEach writes each record to the topic whose name the function topic returns for that record. The
// topics must exist.
//
// Options: [Key], [Value], [PartitionBy].
func (s *Stream[K, V]) ToEach(topic func(Record[K, V]) string, o ...Option) {
	s.engine.ToEach(call(s.engine, "ToEach", o, topic), func(r engine.Record) string { return topic(recordOf[K, V](r)) })
}

// Repartition passes the stream through the internal topic <app>-<name>-repartition, so that
// records with equal keys reach the same task. Records without a key are dropped, unless a left or
// outer join, a processor or [Stream.Distinct] follows.
//
// Options: [Key], [Value], [Partitions], [PartitionBy].
func (s *Stream[K, V]) Repartition(name string, o ...Option) *Stream[K, V] {
	return &Stream[K, V]{s.engine.Repartition(call(s.engine, "Repartition", o), name)}
}

// LateHeader is the name of the header "__streams.late", which [LateTo] and [Config.LateTopic] add
// to late records. The header's value names the operator for which the record came too late.
const LateHeader = engine.LateHeader
