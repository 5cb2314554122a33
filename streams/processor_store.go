// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"iter"
	"time"

	"gregor/streams/internal/engine"
)

func engineStores(stores []Store) (all []engine.Store) {
	for _, s := range stores {
		all = append(all, engineStore(s))
	}
	return all
}

// handleAt returns the processor's handle of a store, with k as its key.
func handleAt[K any](t Task, s engine.Store, k K) *engine.Handle {
	h := t.processor().Handle(s)
	*h.Key.(*K) = k
	return h
}

// entries copies each entry before the body of the loop runs, which may use the store again.
func entries[K, V any](scan engine.Scan) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		scan(func(k, v ref) bool { return yield(*k.(*K), *v.(*V)) })
	}
}

// Get returns the current value of a key, and reports whether the key exists. Get is for
// processors: the table must be among the stores passed to [Process] or [ProcessValues].
func (t *Table[K, V]) Get(in Task, k K) (V, bool) {
	return valueOf[V](handleAt(in, t.store(), k).Get())
}

// GetAt returns the value that a key had at the given time, and reports whether there was a value.
// A table without [History] has only the current value. GetAt is for processors: the table must be
// among the stores passed to [Process] or [ProcessValues].
func (t *Table[K, V]) GetAt(in Task, k K, at time.Time) (V, bool) {
	return valueOf[V](handleAt(in, t.store(), k).GetAt(at))
}

// Get returns the current value of a key, and reports whether the key exists. Get is for
// processors: the table must be among the stores passed to [Process] or [ProcessValues].
func (g *Global[K, V]) Get(in Task, k K) (V, bool) {
	return valueOf[V](handleAt(in, g.store(), k).Get())
}
