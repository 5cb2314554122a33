// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// JoinWithKey is [Join] with a function that also reads the key.
func JoinWithKey[K, A, B, C any](
	left *Stream[K, A], right *Stream[K, B], name string, s Span, f func(K, A, B) C, o ...Option,
) *Stream[K, C] {
	c := call(left.engine, "JoinWithKey", o, f)
	return &Stream[K, C]{engine.JoinStreams(c, left.engine, right.engine, name, s.engine, innerKeyJoiner(f))}
}

// LeftJoinWithKey is [LeftJoin] with a function that also reads the key.
func LeftJoinWithKey[K, A, B, C any](
	left *Stream[K, A], right *Stream[K, B], name string, s Span, f func(K, A, *B) C, o ...Option,
) *Stream[K, C] {
	c := call(left.engine, "LeftJoinWithKey", o, f)
	return &Stream[K, C]{engine.JoinStreams(c, left.engine, right.engine, name, s.engine, leftKeyJoiner(f))}
}

// OuterJoinWithKey is [OuterJoin] with a function that also reads the key.
func OuterJoinWithKey[K, A, B, C any](
	left *Stream[K, A], right *Stream[K, B], name string, s Span, f func(K, *A, *B) C, o ...Option,
) *Stream[K, C] {
	c := call(left.engine, "OuterJoinWithKey", o, f)
	return &Stream[K, C]{engine.JoinStreams(c, left.engine, right.engine, name, s.engine, outerKeyJoiner(f))}
}

// JoinTableWithKey is [JoinTable] with a function that also reads the key.
func JoinTableWithKey[K, V, T, W any](s *Stream[K, V], t *Table[K, T], f func(K, V, T) W, o ...Option) *Stream[K, W] {
	c := call(s.engine, "JoinTableWithKey", o, f)
	return &Stream[K, W]{engine.JoinTable(c, s.engine, t.engine, innerKeyJoiner(f))}
}

// LeftJoinTableWithKey is [LeftJoinTable] with a function that also reads the key.
func LeftJoinTableWithKey[K, V, T, W any](s *Stream[K, V], t *Table[K, T], f func(K, V, *T) W, o ...Option) *Stream[K, W] {
	c := call(s.engine, "LeftJoinTableWithKey", o, f)
	return &Stream[K, W]{engine.JoinTable(c, s.engine, t.engine, leftKeyJoiner(f))}
}

// JoinGlobalWithKey is [JoinGlobal] with a function that also reads the key of the stream's record.
func JoinGlobalWithKey[K, V, G, T, W any](s *Stream[K, V], t *Global[G, T], key func(K, V) G, f func(K, V, T) W) *Stream[K, W] {
	c := call(s.engine, "JoinGlobalWithKey", nil, key, f)
	return &Stream[K, W]{engine.JoinGlobal(c, s.engine, t.engine, selector(key), innerKeyJoiner(f))}
}

// LeftJoinGlobalWithKey is [LeftJoinGlobal] with a function that also reads the key of the stream's record.
func LeftJoinGlobalWithKey[K, V, G, T, W any](s *Stream[K, V], t *Global[G, T], key func(K, V) G, f func(K, V, *T) W) *Stream[K, W] {
	c := call(s.engine, "LeftJoinGlobalWithKey", nil, key, f)
	return &Stream[K, W]{engine.JoinGlobal(c, s.engine, t.engine, selector(key), leftKeyJoiner(f))}
}
