// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"iter"

	"gregor/streams/internal/engine"
)

// KeyValueStore is a map in which a processor keeps state, ordered by the encoded bytes of the
// keys. Values are copied when they are stored and read. A KeyValueStore only declares the store,
// and each task holds its own entries, so several topologies may share one declaration. [KeyValue]
// creates the declaration.
type KeyValueStore[K, V any] struct{ engine *engine.Declaration }

// KeyValue declares a [KeyValueStore] with the changelog topic <app>-<name>-changelog. Pass the
// store to [Process] or [ProcessValues].
//
// Options: [Key], [Value], [InMemory], [Keep].
func KeyValue[K, V any](name string, o ...Option) *KeyValueStore[K, V] {
	return &KeyValueStore[K, V]{engine.DeclareKeyValue(callSite(1), name, typeOf[K](), typeOf[V](), engineOptions(o))}
}

func (*KeyValueStore[K, V]) queried(K, V) {}

func (s *KeyValueStore[K, V]) store() engine.Store {
	if s == nil {
		return nil
	}
	return s.engine
}

// Get returns the value of a key in the task's part of the store, and reports whether the key
// exists.
func (s *KeyValueStore[K, V]) Get(t Task, k K) (V, bool) {
	return valueOf[V](handleAt(t, s.store(), k).Get())
}

// Set stores the value of a key in the task's part of the store. A value that is a nil pointer
// deletes the key.
func (s *KeyValueStore[K, V]) Set(t Task, k K, v V) {
	h := handleAt(t, s.store(), k)
	*h.Value.(*V) = v
	h.Set(t.processor())
}

// Delete removes a key from the task's part of the store.
func (s *KeyValueStore[K, V]) Delete(t Task, k K) {
	handleAt(t, s.store(), k).Delete(t.processor())
}

// All iterates over the entries in the task's part of the store. The loop may change the store, but
// keys that the loop adds may or may not be visited.
func (s *KeyValueStore[K, V]) All(t Task) iter.Seq2[K, V] {
	return entries[K, V](t.processor().Handle(s.store()).Between(nil, nil))
}

// Range iterates over the task's entries with keys from first to last, inclusive. Keys are compared
// by their encoded bytes, so negative numbers come after positive numbers. The loop may change the
// store, but keys that the loop adds may or may not be visited.
func (s *KeyValueStore[K, V]) Range(t Task, first, last K) iter.Seq2[K, V] {
	from := handleAt(t, s.store(), first).KeyBytes()
	h := handleAt(t, s.store(), last)
	return entries[K, V](h.Between(from, append(h.KeyBytes(), 0)))
}

// Prefix iterates over the task's entries whose encoded keys begin with the encoded prefix. The
// loop may change the store, but keys that the loop adds may or may not be visited.
func (s *KeyValueStore[K, V]) Prefix(t Task, prefix K) iter.Seq2[K, V] {
	return entries[K, V](handleAt(t, s.store(), prefix).Prefix())
}
