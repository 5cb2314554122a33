// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"gregor/streams/internal/operator"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
)

// Group is a stream that is ready to be aggregated. K is the key of the result.
type Group[K, V any] struct {
	topology *Topology
	serdes[K, V]
	windows operator.Windows
	// partition repartitions the stream if necessary, under the name of the aggregation.
	partition func(c *call, name string) groupInput[V]
}

// groupInput connects a stream to the aggregation n, which has the store spec.
// It hides the type of the stream's keys, which with windows is not that of the result.
type groupInput[V any] func(n *plan.Node, spec *plan.Store, ignoreValues bool, open func(*task.Task) groupFlow[V])

// groupFlow aggregates a record, and reports whether it was late.
type groupFlow[V any] func(key []byte, v V, m meta) (late bool)

// GroupByKey groups the records by their keys. If an operator has made new
// keys, each aggregation first passes them through <app>-<store>-repartition.
//
// Options: [Key], [Value], [Partitions].
func (s *Stream[K, V]) GroupByKey(o ...Option) *Group[K, V] {
	return s.group(s.topology.call("GroupByKey", o))
}

// GroupBy is [SelectKey] followed by [Stream.GroupByKey].
func GroupBy[K, V, K2 any](s *Stream[K, V], f func(K, V) K2, o ...Option) *Group[K2, V] {
	c := s.topology.call("GroupBy", o, f)
	return selectKey(c, s, f).group(c)
}

func (s *Stream[K, V]) group(c *call) *Group[K, V] {
	s = s.withOptions(c)
	partitions := c.partitions()
	return &Group[K, V]{topology: s.topology, serdes: s.serdes, partition: func(c *call, name string) groupInput[V] {
		return s.byKey(c, name, partitions).groupInput(c)
	}}
}

func (s *Stream[K, V]) groupInput(c *call) groupInput[V] {
	return func(n *plan.Node, spec *plan.Store, ignoreValues bool, open func(*task.Task) groupFlow[V]) {
		if ignoreValues && n.Late == nil {
			s.ignoring++
		}
		codec, lateSink := codecAt(s.key, spec.Changelog, true), s.lateSink(n, spec.Name)
		s.feed(c, n, func(t *task.Task) flow[K, V] {
			add := open(t)
			late := lateSink(t)
			keys := codec.Coder()
			return func(k K, v V, m meta) {
				if !m.hasKey() {
					t.Drop(n, task.NullKey)
				} else if add(keys.Bytes(k), v, m) {
					late(k, v, m)
				}
			}
		})
	}
}

// InWindows divides the records of each key by their time.
func InWindows[K, V any](g *Group[K, V], w Window) *Group[Windowed[K], V] {
	c := g.topology.call("InWindows", nil)
	if g.windows.Kind != operator.NoWindows {
		c.failf("the group has windows already")
	}
	return &Group[Windowed[K], V]{g.topology, serdes[Windowed[K], V]{WindowedSerde(g.key, w), g.value}, w.check(c), g.partition}
}
