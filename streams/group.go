// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// Group is a stream that is ready to be aggregated. K is the key of the result.
type Group[K, V any] struct{ engine *engine.Group }

// GroupByKey groups the records by their keys. If an operator has made new
// keys, each aggregation first passes them through <app>-<store>-repartition.
//
// Options: [Key], [Value], [Partitions].
func (s *Stream[K, V]) GroupByKey(o ...Option) *Group[K, V] {
	return &Group[K, V]{s.engine.GroupByKey(call(s.engine, "GroupByKey", o))}
}

// GroupBy is [SelectKey] followed by [Stream.GroupByKey].
func GroupBy[K, V, K2 any](s *Stream[K, V], f func(K, V) K2, o ...Option) *Group[K2, V] {
	return &Group[K2, V]{s.engine.GroupBy(call(s.engine, "GroupBy", o, f), typeOf[K2](), selector(f))}
}

// InWindows divides the records of each key by their time.
func InWindows[K, V any](g *Group[K, V], w Window) *Group[Windowed[K], V] {
	return &Group[Windowed[K], V]{g.engine.InWindows(call(g.engine, "InWindows", nil), w.engine, windowing[K])}
}
