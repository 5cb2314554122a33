// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"iter"

	"gregor/streams/internal/engine"
)

// KeyValueStore is a processor's map, ordered by the bytes of its keys. Values
// are copied in and out. The variable holds no data, so several topologies may use it.
type KeyValueStore[K, V any] struct{ engine *engine.Declaration }

// KeyValue declares a store with the changelog <app>-<name>-changelog.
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

// Get returns the value of a key.
func (s *KeyValueStore[K, V]) Get(t Task, k K) (V, bool) {
	return valueOf[V](handleAt(t, s.store(), k).Get())
}

// Set sets the value of a key. A nil pointer deletes it.
func (s *KeyValueStore[K, V]) Set(t Task, k K, v V) {
	h := handleAt(t, s.store(), k)
	*h.Value.(*V) = v
	h.Set(t.processor())
}

// Delete removes a key.
func (s *KeyValueStore[K, V]) Delete(t Task, k K) {
	handleAt(t, s.store(), k).Delete(t.processor())
}

// All visits all entries of the task. The loop may change the store; keys that it adds may or may not be visited.
func (s *KeyValueStore[K, V]) All(t Task) iter.Seq2[K, V] {
	return entries[K, V](t.processor().Handle(s.store()).Between(nil, nil))
}

// Range is [KeyValueStore.All] for the keys from first to last, inclusive. By
// their bytes, negative numbers come after positive ones.
func (s *KeyValueStore[K, V]) Range(t Task, first, last K) iter.Seq2[K, V] {
	from := handleAt(t, s.store(), first).KeyBytes()
	h := handleAt(t, s.store(), last)
	return entries[K, V](h.Between(from, append(h.KeyBytes(), 0)))
}

// Prefix is [KeyValueStore.All] for the keys whose bytes begin with those of prefix.
func (s *KeyValueStore[K, V]) Prefix(t Task, prefix K) iter.Seq2[K, V] {
	return entries[K, V](handleAt(t, s.store(), prefix).Prefix())
}
