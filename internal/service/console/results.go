// SPDX-License-Identifier: Apache-2.0

package console

import (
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
	person service.Key
	name   [sha256.Size]byte
}

func (r *results) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.kept = nil
}

// remember returns what load has returned for this person and name within the period and since the last
// change. Callers must not modify it. Errors are not kept.
func remember[T any](c *call, name string, period time.Duration, load func() (T, error)) (T, error) {
	value, err := c.results.get(c, name, period, func() (any, error) { return load() })
	typed, _ := value.(T)
	return typed, err
}

func (r *results) get(c *call, name string, period time.Duration, load func() (any, error)) (any, error) {
	if period == 0 {
		return load()
	}
	key := resultKey{c.person.Key(), sha256.Sum256([]byte(name))}
	r.mu.Lock()
	if r.kept == nil {
		r.kept = map[resultKey]any{}
	}
	kept := r.kept // a result that a change overtakes goes to the forgotten map
	value, ok := kept[key]
	r.mu.Unlock()
	if ok {
		return value, nil
	}
	value, err := load()
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil && c.ctx.Err() == nil && len(kept) < maxResults {
		kept[key] = value
		time.AfterFunc(period*9/10, func() { // before the view that waits for the period asks again
			r.mu.Lock()
			defer r.mu.Unlock()
			delete(kept, key)
		})
	}
	return value, err
}

// derive returns what load has returned for this name, the call's snapshot and the person's rights. Callers
// must not modify it.
func (c *call) derive(name string, load func() (any, error)) (any, error) {
	s, err := c.snapshot()
	if err != nil {
		return nil, err
	}
	type key struct {
		rights *acl.Rights // replaced when ACLs change
		name   [sha256.Size]byte
	}
	return s.Derived(key{c.rights(), sha256.Sum256([]byte(name))}, load)
}
