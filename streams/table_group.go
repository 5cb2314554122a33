// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// TableGroup is a table whose entries [GroupTable] has grouped by a new key, for an aggregation.
// When an entry changes, the old value is subtracted from its group, and the new value is added to
// its group.
type TableGroup[K, V any] struct{ engine *engine.TableGroup }

// GroupTable groups a table's entries for an aggregation. f returns the key of an entry's group,
// and the value to aggregate. If either result is a nil pointer, the entry is left out. When an
// entry changes, f is called again for the old value, and must return the same results as before.
//
// Options: [Key], [Value], [Partitions].
func GroupTable[K, V, K2, V2 any](t *Table[K, V], f func(K, V) (K2, V2), o ...Option) *TableGroup[K2, V2] {
	return &TableGroup[K2, V2]{t.engine.Group(call(t.engine, "GroupTable", o, f), typeOf[K2](), typeOf[V2](), mapper(f))}
}

// Count returns a table with the number of entries in each group. A group that has become empty has
// the count 0. The argument store names the table's state store.
//
// Options: [Value], [History], [InMemory], [LoadFirst].
func (g *TableGroup[K, V]) Count(store string, o ...Option) *Table[K, int64] {
	return &Table[K, int64]{g.engine.Count(call(g.engine, "Count", o), store, countType)}
}

// AggregateTable returns a table with one aggregate of type A for each group of entries. An
// aggregate begins as the zero value. When an entry changes, subtract is called with the old value,
// and then add with the new value. Both functions may return [Skip] or [Delete]. The argument store
// names the table's state store.
//
// Options: [Value], [History], [InMemory], [LoadFirst].
func AggregateTable[K, V, A any](g *TableGroup[K, V], store string, add, subtract func(*A, V) error, o ...Option) *Table[K, A] {
	c := call(g.engine, "AggregateTable", o, add, subtract)
	return &Table[K, A]{g.engine.Aggregate(c, store, typeOf[A](), folder(add), folder(subtract))}
}
