// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"errors"
	"slices"
	"sync"
)

// objectError is an error in the content of an object.
type objectError struct {
	key string
	err error
}

func (e *objectError) Error() string { return e.err.Error() }
func (e *objectError) Unwrap() error { return e.err }

// DamagedKey returns the key of the object whose content an error calls damaged.
func DamagedKey(err error) (string, bool) {
	e, ok := errors.AsType[*objectError](err)
	if !ok || !IsDamage(err) {
		return "", false
	}
	return e.key, true
}

// foundDamage collects the objects in which readers and gregor tier verify have found damage.
type foundDamage struct {
	mu   sync.Mutex
	keys []string
}

func (f *foundDamage) add(damage error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if key, ok := DamagedKey(damage); ok && !slices.Contains(f.keys, key) {
		f.keys = append(f.keys, key)
	}
}

// TakeDamaged returns the keys of the objects that were found damaged since the last call, so that no backup point builds on them.
func (s *Service) TakeDamaged() []string {
	s.found.mu.Lock()
	defer s.found.mu.Unlock()
	keys := s.found.keys
	s.found.keys = nil
	return keys
}
