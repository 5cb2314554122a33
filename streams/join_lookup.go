// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// JoinTable joins each record with the table's value of its key, and leaves it
// out if there is none. Updates of the table emit nothing. A stream with new
// keys must pass [Stream.Repartition] first.
//
// Options: [JoinGrace].
func JoinTable[K, V, T, W any](s *Stream[K, V], t *Table[K, T], f func(V, T) W, o ...Option) *Stream[K, W] {
	c := call(s.engine, "JoinTable", o, f)
	return &Stream[K, W]{engine.JoinTable(c, s.engine, t.engine, innerJoiner(f))}
}

// LeftJoinTable is [JoinTable] that calls f with nil if the table has no value.
func LeftJoinTable[K, V, T, W any](s *Stream[K, V], t *Table[K, T], f func(V, *T) W, o ...Option) *Stream[K, W] {
	c := call(s.engine, "LeftJoinTable", o, f)
	return &Stream[K, W]{engine.JoinTable(c, s.engine, t.engine, leftJoiner(f))}
}

// JoinGlobal joins each record with the global table's value of the key that a
// function returns, and leaves it out if there is none. It needs no repartition.
func JoinGlobal[K, V, G, T, W any](s *Stream[K, V], t *Global[G, T], key func(K, V) G, f func(V, T) W) *Stream[K, W] {
	c := call(s.engine, "JoinGlobal", nil, key, f)
	return &Stream[K, W]{engine.JoinGlobal(c, s.engine, t.engine, selector(key), innerJoiner(f))}
}

// LeftJoinGlobal is [JoinGlobal] that calls f with nil if the table has no value.
func LeftJoinGlobal[K, V, G, T, W any](s *Stream[K, V], t *Global[G, T], key func(K, V) G, f func(V, *T) W) *Stream[K, W] {
	c := call(s.engine, "LeftJoinGlobal", nil, key, f)
	return &Stream[K, W]{engine.JoinGlobal(c, s.engine, t.engine, selector(key), leftJoiner(f))}
}
