// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"gregor/streams/internal/cache"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
)

// flowOf is the input of an operator in one task. Keys and values are lent, so records are not allocated.
type flowOf[V any] func(k Ref, v V, m meta)

type (
	// flow takes the records of a stream. A null key or value refers to the zero value, except in a retraction.
	flow = flowOf[Ref]
	// changeFlow takes the updates of a table.
	changeFlow = flowOf[cache.Change]
)

// port is the output of an operator in the graph.
type port[V any] struct {
	topology  *Topology
	node      *plan.Node
	consumers []func(*task.Task) flowOf[V]
	ignoring  int // consumers that do not look at values

	retractions retractions
	// none is the value of an ordinary tombstone.
	none V
}

// Topology returns the topology of the operator.
func (p *port[V]) Topology() *Topology { return p.topology }

// newPort adds an operator and returns its output.
func newPort[V any](c *Call) *port[V] { return &port[V]{topology: c.topology, node: c.node()} }

// feed makes n a consumer, under the error policy. open is called once for each task.
// The consumer receives retractions only if one of the given outputs is asked for them.
func (p *port[V]) feed(c *Call, n *plan.Node, open func(*task.Task) flowOf[V], outputs ...*retractions) {
	if !c.owns(p.topology) {
		return
	}
	for _, out := range outputs {
		out.above = append(out.above, &p.retractions)
	}
	n.Parents = append(n.Parents, p.node)
	p.consumers = append(p.consumers, func(t *task.Task) flowOf[V] {
		f := p.withoutRetractions(open(t), outputs...)
		received := t.Counter(n)
		turn := turnOf(t)
		return guardUpdates(t, n, func(k Ref, v V, m meta) {
			*received++
			turn.time = m.Time
			returned := false
			defer func() {
				if !returned {
					t.Recovered(n, recover(), func() { f(k, v, m) })
				}
			}()
			f(k, v, m)
			returned = true
		})
	})
}

// withoutRetractions gives f ordinary tombstones in the place of retractions, if there are any and none of the outputs wants them.
func (p *port[V]) withoutRetractions(f flowOf[V], outputs ...*retractions) flowOf[V] {
	if !p.retractions.wanted || anyWanted(outputs) {
		return f
	}
	return func(k Ref, v V, m meta) {
		if m.retracts() {
			v = p.none
		}
		f(k, v, m.plain())
	}
}

// open returns the flow to all consumers in a task.
func (p *port[V]) open(t *task.Task) flowOf[V] {
	return task.Local(t, p, func() flowOf[V] {
		var flows []flowOf[V]
		for _, open := range p.consumers {
			flows = append(flows, open(t))
		}
		if len(flows) == 1 {
			return flows[0]
		}
		return func(k Ref, v V, m meta) {
			for _, f := range flows {
				f(k, v, m)
			}
		}
	})
}
