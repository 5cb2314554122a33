// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// Global is a table of which every instance has all partitions. It is read to
// its end before processing starts, and from then on follows its topic
// regardless of stream time.
type Global[K, V any] struct{ engine *engine.Global }

// GlobalFrom reads a topic as a global table. The topic serves as its changelog.
//
// Options: [Key], [Value], [InMemory].
func GlobalFrom[K, V any](t *Topology, topic, store string, o ...Option) *Global[K, V] {
	return &Global[K, V]{engine.GlobalFrom(call(&t.engine, "GlobalFrom", o), typeOf[K](), typeOf[V](), topic, store)}
}

func (*Global[K, V]) queried(K, V) {}

func (g *Global[K, V]) store() engine.Store {
	if g == nil {
		return nil
	}
	return g.engine
}
