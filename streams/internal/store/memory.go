// SPDX-License-Identifier: Apache-2.0

package store

import (
	"bytes"
	"slices"
	"sync"

	"github.com/google/btree"
)

type pair struct{ key, value []byte }

// Memory is a Reader and Writer in memory, guarded by its own mutex.
type Memory struct {
	mu   sync.RWMutex
	tree Tree[pair]
	size int64
}

// NewMemory returns an empty store. It is not inlined, so that its callers do not compile the Tree.
//
//go:noinline
func NewMemory() *Memory {
	return &Memory{tree: btree.NewG(treeDegree, func(a, b pair) bool { return bytes.Compare(a.key, b.key) < 0 })}
}

// Get implements Reader.
func (m *Memory) Get(key []byte) ([]byte, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	p, _ := m.tree.Get(pair{key: key})
	return p.value, nil
}

// Scan implements Reader.
func (m *Memory) Scan(from, to []byte, yield func(key, value []byte) bool) error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	m.tree.AscendGreaterOrEqual(pair{key: from}, func(p pair) bool {
		return (to == nil || bytes.Compare(p.key, to) < 0) && yield(p.key, p.value)
	})
	return nil
}

// Set implements Writer.
func (m *Memory) Set(key, value []byte) {
	b := slices.Concat(key, value)
	m.mu.Lock()
	defer m.mu.Unlock()
	old, _ := m.tree.ReplaceOrInsert(pair{b[:len(key):len(key)], b[len(key):]})
	m.size += int64(len(b) - len(old.key) - len(old.value))
}

// Delete implements Writer.
func (m *Memory) Delete(key []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old, _ := m.tree.Delete(pair{key: key})
	m.size -= int64(len(old.key) + len(old.value))
}

// DeleteRange implements Writer.
func (m *Memory) DeleteRange(from, to []byte) {
	var keys [][]byte
	_ = m.Scan(from, to, func(key, _ []byte) bool { // A scan of memory never fails.
		keys = append(keys, key)
		return true
	})
	for _, key := range keys {
		m.Delete(key)
	}
}

// Size returns the bytes of all keys and values.
func (m *Memory) Size() int64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.size
}
