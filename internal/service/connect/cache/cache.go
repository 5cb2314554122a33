// SPDX-License-Identifier: Apache-2.0

// Package cache keeps what converters and transforms derive from a schema or a topic.
package cache

// limit bounds the memory that a source with a new schema for every record can take.
const limit = 1000

// Map is a bounded cache for one goroutine. Its zero value is empty.
type Map[K comparable, V any] struct {
	entries map[K]V
}

// Get returns the value for key, and builds it if there is none. Errors are not kept.
func (m *Map[K, V]) Get(key K, build func(K) (V, error)) (V, error) {
	if v, ok := m.entries[key]; ok {
		return v, nil
	}
	v, err := build(key)
	if err != nil {
		return v, err
	}
	if m.entries == nil {
		m.entries = map[K]V{}
	}
	if len(m.entries) >= limit {
		for random := range m.entries {
			delete(m.entries, random)
			break
		}
	}
	m.entries[key] = v
	return v, nil
}
