// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// Table holds the current value of each key, and passes updates on to later operators. If the table
// has a store and caching is on, only the last update of a key between two commits is passed on.
// [TableFrom] and the aggregations create tables.
type Table[K, V any] struct{ engine *engine.Table }

func (*Table[K, V]) queried(K, V) {}

func (t *Table[K, V]) store() engine.Store {
	if t == nil {
		return nil
	}
	return t.engine
}

// ToTable returns a table in which each record of the stream replaces the value of its key, and a
// tombstone deletes the key. Records without a key are dropped. The argument store names the
// table's state store.
//
// Options: [Key], [Value], [History], [InMemory], [TimeToLive], [LoadFirst].
func (s *Stream[K, V]) ToTable(store string, o ...Option) *Table[K, V] {
	return &Table[K, V]{s.engine.ToTable(call(s.engine, "ToTable", o), store)}
}

// ToStream returns the table's updates as a stream. The deletion of a key becomes a tombstone.
func (t *Table[K, V]) ToStream() *Stream[K, V] {
	return &Stream[K, V]{t.engine.ToStream(call(t.engine, "ToStream", nil))}
}

// Filter returns a table with the entries for which keep returns true. An entry that no longer
// passes the filter is deleted from the result. keep may be called more than once for a value.
//
// Options: [As]. Together with As, also [Key], [Value], [History], [InMemory], [LoadFirst].
func (t *Table[K, V]) Filter(keep func(K, V) bool, o ...Option) *Table[K, V] {
	return &Table[K, V]{t.engine.Filter(call(t.engine, "Filter", o, keep), predicate(keep))}
}

// MapTable returns a table in which each value is replaced by the result of f. A result that is a
// nil pointer deletes the entry. f may be called more than once for a value.
//
// Options: [As]. Together with As, also [Key], [Value], [History], [InMemory], [LoadFirst].
func MapTable[K, V, W any](t *Table[K, V], f func(V) W, o ...Option) *Table[K, W] {
	c := call(t.engine, "MapTable", o, f)
	return &Table[K, W]{t.engine.Map(c, typeOf[W](), func(v, result ref) { *result.(*W) = f(*v.(*V)) })}
}
