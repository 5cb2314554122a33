// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// Group is a stream whose records are grouped for an aggregation, by [Stream.GroupByKey] or
// [GroupBy]. K is the key type of the resulting table.
type Group[K, V any] struct{ engine *engine.Group }

// GroupByKey groups the records by their keys, for an aggregation. If an earlier operator has
// changed the keys, each aggregation first passes the records through the topic
// <app>-<store>-repartition.
//
// Options: [Key], [Value], [Partitions].
func (s *Stream[K, V]) GroupByKey(o ...Option) *Group[K, V] {
	return &Group[K, V]{s.engine.GroupByKey(call(s.engine, "GroupByKey", o))}
}

// GroupBy groups the records by the key that f returns, for an aggregation. Each aggregation first
// passes the records through the topic <app>-<store>-repartition.
//
// Options: [Key], [Value], [Partitions].
func GroupBy[K, V, K2 any](s *Stream[K, V], f func(K, V) K2, o ...Option) *Group[K2, V] {
	return &Group[K2, V]{s.engine.GroupBy(call(s.engine, "GroupBy", o, f), typeOf[K2](), selector(f))}
}

// InWindows divides the records of each key into time windows, so that an aggregation has one
// result for each key and window.
func InWindows[K, V any](g *Group[K, V], w Window) *Group[Windowed[K], V] {
	return &Group[Windowed[K], V]{g.engine.InWindows(call(g.engine, "InWindows", nil), w.engine, windowing[K])}
}
