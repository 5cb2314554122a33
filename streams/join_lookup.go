// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// JoinTable joins each record of a stream with the table's value for the record's key. If the table
// has no such value, the record is dropped. Updates of the table emit no results. A stream whose
// keys were changed must pass through [Stream.Repartition] first.
//
// Options: [JoinGrace].
func JoinTable[K, V, T, W any](s *Stream[K, V], t *Table[K, T], f func(V, T) W, o ...Option) *Stream[K, W] {
	c := call(s.engine, "JoinTable", o, f)
	return &Stream[K, W]{engine.JoinTable(c, s.engine, t.engine, innerJoiner(f))}
}

// LeftJoinTable joins each record of a stream with the table's value for the record's key. If the
// table has no such value, f gets nil. Updates of the table emit no results. A stream whose keys
// were changed must pass through [Stream.Repartition] first.
//
// Options: [JoinGrace].
func LeftJoinTable[K, V, T, W any](s *Stream[K, V], t *Table[K, T], f func(V, *T) W, o ...Option) *Stream[K, W] {
	c := call(s.engine, "LeftJoinTable", o, f)
	return &Stream[K, W]{engine.JoinTable(c, s.engine, t.engine, leftJoiner(f))}
}

// JoinGlobal joins each record of a stream with a value of a global table, without repartitioning
// the stream. The function key returns the key to look up. If the table has no such value, the
// record is dropped.
func JoinGlobal[K, V, G, T, W any](s *Stream[K, V], t *Global[G, T], key func(K, V) G, f func(V, T) W) *Stream[K, W] {
	c := call(s.engine, "JoinGlobal", nil, key, f)
	return &Stream[K, W]{engine.JoinGlobal(c, s.engine, t.engine, selector(key), innerJoiner(f))}
}

// LeftJoinGlobal joins each record of a stream with a value of a global table, without
// repartitioning the stream. The function key returns the key to look up. If the table has no such
// value, f gets nil.
func LeftJoinGlobal[K, V, G, T, W any](s *Stream[K, V], t *Global[G, T], key func(K, V) G, f func(V, *T) W) *Stream[K, W] {
	c := call(s.engine, "LeftJoinGlobal", nil, key, f)
	return &Stream[K, W]{engine.JoinGlobal(c, s.engine, t.engine, selector(key), leftJoiner(f))}
}
