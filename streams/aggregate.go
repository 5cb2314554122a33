// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// Count returns a table with the number of records of each key. The argument store names the
// table's state store. Directly after a source, Count does not decode the values.
//
// Options: [Value], [InMemory], [LoadFirst]. Without windows, also [History] or [TimeToLive]. With
// windows, also [Keep] and [LateTo].
func (g *Group[K, V]) Count(store string, o ...Option) *Table[K, int64] {
	return &Table[K, int64]{g.engine.Count(call(g.engine, "Count", o), store, countType)}
}

// Reduce returns a table that combines the values of each key. A key's first value is its first
// result, and f combines that result with each further value. With session windows, f also merges
// the results of two sessions. The argument store names the table's state store.
//
// Options: [Value], [InMemory], [LoadFirst]. Without windows, also [History] or [TimeToLive]. With
// windows, also [Keep] and [LateTo].
func (g *Group[K, V]) Reduce(store string, f func(result, value V) V, o ...Option) *Table[K, V] {
	c := call(g.engine, "Reduce", o, f)
	return &Table[K, V]{g.engine.Reduce(c, store, func(result, v ref) error {
		*result.(*V) = f(*result.(*V), *v.(*V))
		return nil
	})}
}

// Aggregate returns a table with one aggregate of type A for each key. An aggregate begins as the
// zero value, and f adds each value to the aggregate. The argument store names the table's state
// store.
//
// f may return [Skip] to ignore the record, or [Delete] to remove the key's entry. f must check a
// value before changing the aggregate: if f fails, its writes to a map, to a slice or through a
// pointer may remain.
//
// Options: [Value], [InMemory], [LoadFirst]. Without windows, also [History] or [TimeToLive]. With
// windows, also [Keep] and [LateTo]. Session windows require [MergeSessions].
func Aggregate[K, V, A any](g *Group[K, V], store string, f func(*A, V) error, o ...Option) *Table[K, A] {
	return &Table[K, A]{engine.Aggregate(call(g.engine, "Aggregate", o, f), store, typeOf[A](), g.engine.Feed(folder(f)))}
}

// Part is one input of [Cogroup]: a grouped stream, and the function that adds the stream's values
// to an aggregate of type A. [Feed] creates a Part.
type Part[K, A any] struct{ engine *engine.Part }

// Feed returns an input for [Cogroup]. f adds each value of the group to the aggregate that all
// inputs share, by the rules of [Aggregate].
func Feed[K, V, A any](g *Group[K, V], f func(*A, V) error) *Part[K, A] {
	call(g.engine, "Feed", nil, f)
	return &Part[K, A]{g.engine.Feed(folder(f))}
}

// Cogrouped is a set of grouped streams that [Cogrouped.Aggregate] combines into one table.
// [Cogroup] creates the set.
type Cogrouped[K, A any] struct{ parts []*engine.Part }

// Cogroup combines grouped streams, whose values may have different types, so that they update one
// aggregate for each key. All groups need the same windows, if any, and equal partition counts.
func Cogroup[K, A any](first *Part[K, A], others ...*Part[K, A]) *Cogrouped[K, A] {
	parts := []*engine.Part{first.engine}
	for _, other := range others {
		parts = append(parts, other.engine)
	}
	return &Cogrouped[K, A]{parts}
}

// Aggregate returns a table with one aggregate for each key. An aggregate begins as the zero value,
// and each input updates the aggregate with the function that was passed to [Feed]. The argument
// store names the table's state store.
//
// Options: [Value], [InMemory], [LoadFirst]. Without windows, also [History] or [TimeToLive]. With
// windows, also [Keep] and [LateTo]. Session windows require [MergeSessions].
func (g *Cogrouped[K, A]) Aggregate(store string, o ...Option) *Table[K, A] {
	return &Table[K, A]{engine.Aggregate(call(g.parts[0], "Cogroup", o), store, typeOf[A](), g.parts...)}
}
