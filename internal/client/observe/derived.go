// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"sync"
)

// maxDerived bounds the memory that a snapshot keeps for others.
const maxDerived = 8

type derived struct {
	mu     sync.Mutex // guards values
	values map[any]func() (any, error)
}

// Derived computes a value from the snapshot, and keeps it for further callers with the same key.
func (s *Snapshot) Derived(key any, compute func() (any, error)) (any, error) {
	d := s.derived
	d.mu.Lock()
	value := d.values[key]
	if value == nil {
		value = sync.OnceValues(compute)
		if len(d.values) < maxDerived {
			d.values[key] = value
		}
	}
	d.mu.Unlock()
	return value()
}
