// SPDX-License-Identifier: Apache-2.0

package streams

import "gregor/streams/internal/engine"

// Global is a table of which every instance holds all partitions. An instance reads the table's
// topic to its end before processing starts, and then applies updates as they arrive, regardless of
// stream time. [GlobalFrom] creates a global table.
type Global[K, V any] struct{ engine *engine.Global }

// GlobalFrom reads a topic as a [Global] table, of which every instance holds all partitions. The
// argument store names the table's state store. The topic itself serves as the store's changelog.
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
