// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// JoinWithKey joins two streams. f computes a result for each pair of records that have the same
// key and whose times are within the span. Unlike in [Join], f also receives the key. The argument
// name is the prefix of the join's stores and repartition topics.
//
// Options: [Key], [InMemory], [LateTo].
func JoinWithKey[K, A, B, C any](
	left *Stream[K, A], right *Stream[K, B], name string, s Span, f func(K, A, B) C, o ...Option,
) *Stream[K, C] {
	c := call(left.engine, "JoinWithKey", o, f)
	return &Stream[K, C]{engine.JoinStreams(c, left.engine, right.engine, name, s.engine, innerKeyJoiner(f))}
}

// LeftJoinWithKey joins two streams. f computes a result for each pair of records that have the
// same key and whose times are within the span. If a left record has no partner when its span and
// the grace period have passed, f gets nil as the right value. Unlike in [LeftJoin], f also
// receives the key. The argument name is the prefix of the join's stores and repartition topics.
//
// Options: [Key], [InMemory], [LateTo].
func LeftJoinWithKey[K, A, B, C any](
	left *Stream[K, A], right *Stream[K, B], name string, s Span, f func(K, A, *B) C, o ...Option,
) *Stream[K, C] {
	c := call(left.engine, "LeftJoinWithKey", o, f)
	return &Stream[K, C]{engine.JoinStreams(c, left.engine, right.engine, name, s.engine, leftKeyJoiner(f))}
}

// OuterJoinWithKey joins two streams. f computes a result for each pair of records that have the
// same key and whose times are within the span. If a record of either stream has no partner when
// its span and the grace period have passed, f gets nil for the other side. Unlike in [OuterJoin],
// f also receives the key. The argument name is the prefix of the join's stores and repartition
// topics.
//
// Options: [Key], [InMemory], [LateTo].
func OuterJoinWithKey[K, A, B, C any](
	left *Stream[K, A], right *Stream[K, B], name string, s Span, f func(K, *A, *B) C, o ...Option,
) *Stream[K, C] {
	c := call(left.engine, "OuterJoinWithKey", o, f)
	return &Stream[K, C]{engine.JoinStreams(c, left.engine, right.engine, name, s.engine, outerKeyJoiner(f))}
}

// JoinTableWithKey joins each record of a stream with the table's value for the record's key. If
// the table has no such value, the record is dropped. Unlike in [JoinTable], f also receives the
// record's key. Updates of the table emit no results. A stream whose keys were changed must pass
// through [Stream.Repartition] first.
//
// Options: [JoinGrace].
func JoinTableWithKey[K, V, T, W any](s *Stream[K, V], t *Table[K, T], f func(K, V, T) W, o ...Option) *Stream[K, W] {
	c := call(s.engine, "JoinTableWithKey", o, f)
	return &Stream[K, W]{engine.JoinTable(c, s.engine, t.engine, innerKeyJoiner(f))}
}

// LeftJoinTableWithKey joins each record of a stream with the table's value for the record's key.
// If the table has no such value, f gets nil. Unlike in [LeftJoinTable], f also receives the
// record's key. Updates of the table emit no results. A stream whose keys were changed must pass
// through [Stream.Repartition] first.
//
// Options: [JoinGrace].
func LeftJoinTableWithKey[K, V, T, W any](s *Stream[K, V], t *Table[K, T], f func(K, V, *T) W, o ...Option) *Stream[K, W] {
	c := call(s.engine, "LeftJoinTableWithKey", o, f)
	return &Stream[K, W]{engine.JoinTable(c, s.engine, t.engine, leftKeyJoiner(f))}
}

// JoinGlobalWithKey joins each record of a stream with a value of a global table, without
// repartitioning the stream. The function key returns the key to look up. If the table has no such
// value, the record is dropped. Unlike in [JoinGlobal], f also receives the record's key.
func JoinGlobalWithKey[K, V, G, T, W any](s *Stream[K, V], t *Global[G, T], key func(K, V) G, f func(K, V, T) W) *Stream[K, W] {
	c := call(s.engine, "JoinGlobalWithKey", nil, key, f)
	return &Stream[K, W]{engine.JoinGlobal(c, s.engine, t.engine, selector(key), innerKeyJoiner(f))}
}

// LeftJoinGlobalWithKey joins each record of a stream with a value of a global table, without
// repartitioning the stream. The function key returns the key to look up. If the table has no such
// value, f gets nil. Unlike in [LeftJoinGlobal], f also receives the record's key.
func LeftJoinGlobalWithKey[K, V, G, T, W any](s *Stream[K, V], t *Global[G, T], key func(K, V) G, f func(K, V, *T) W) *Stream[K, W] {
	c := call(s.engine, "LeftJoinGlobalWithKey", nil, key, f)
	return &Stream[K, W]{engine.JoinGlobal(c, s.engine, t.engine, selector(key), leftKeyJoiner(f))}
}
