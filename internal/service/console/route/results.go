// SPDX-License-Identifier: Apache-2.0

package route

import (
	"context"
	"crypto/sha256"
	"sync"
	"time"

	"gregor/internal/security/acl"
	"gregor/internal/service"
)

const maxResults = 1000

// results are kept for a short time, so that scrolling and typing send no requests to the cluster. The zero
// value is empty.
type results struct {
	mu   sync.Mutex // guards kept and its content
	kept map[resultKey]any
}

type resultKey struct {
	identity service.Key
	name     [sha256.Size]byte
}

func (r *results) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.kept = nil
}

// Remember returns what load has returned for this identity and name within the period and since the last
// change. Callers must not modify it. Errors are not kept.
func Remember[T any](c *Call, name string, period time.Duration, load func() (T, error)) (T, error) {
	if period == 0 {
		return load()
	}
	key := resultKey{c.Identity.Key(), sha256.Sum256([]byte(name))}
	value, err := c.server.results.get(c.Ctx, key, period, func() (any, error) { return load() })
	typed, _ := value.(T)
	return typed, err
}

func (r *results) get(ctx context.Context, key resultKey, period time.Duration, load func() (any, error)) (any, error) {
	r.mu.Lock()
	if r.kept == nil {
		r.kept = map[resultKey]any{}
	}
	// If a change overtakes the load, its outdated result goes to this map, which has been forgotten by then.
	kept := r.kept
	value, ok := kept[key]
	r.mu.Unlock()
	if ok {
		return value, nil
	}
	value, err := load()
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if ctx.Err() == nil && len(kept) < maxResults {
		kept[key] = value
		// The result must be gone before the view that waits for the period asks again.
		time.AfterFunc(period*9/10, func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			delete(kept, key)
		})
	}
	return value, nil
}

// Derive returns what load has returned for this name, the call's snapshot and the caller's rights. Callers
// must not modify it.
func Derive[T any](c *Call, name string, load func() (T, error)) (value T, err error) {
	s, err := c.Snapshot()
	if err != nil {
		return value, err
	}
	derived, err := s.Derived(derivedKey{c.Rights(), sha256.Sum256([]byte(name))}, func() (any, error) { return load() })
	value, _ = derived.(T)
	return value, err
}

type derivedKey struct {
	rights *acl.Rights // replaced when ACLs change
	name   [sha256.Size]byte
}
