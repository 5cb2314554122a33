// SPDX-License-Identifier: Apache-2.0

package service

import (
	"sync"
	"time"
)

const (
	cacheTime    = 10 * time.Second
	cacheEntries = 10_000
)

// cache keeps results for at most cacheTime. The zero value is empty.
//
// Concurrency: guarded by mu.
type cache[V any] struct {
	mu     sync.Mutex
	values map[Key]V
	until  time.Time
}

// get returns the value of a key, from load if it is missing. Errors are not kept.
func (c *cache[V]) get(key Key, load func() (V, error)) (V, error) {
	c.mu.Lock()
	if now := time.Now(); now.After(c.until) || len(c.values) >= cacheEntries {
		c.values = map[Key]V{}
		c.until = now.Add(cacheTime)
	}
	// A slow load stores its result in this generation of the map, so it cannot outlive cacheTime.
	values := c.values
	v, ok := values[key]
	c.mu.Unlock()
	if ok {
		return v, nil
	}
	v, err := load()
	if err == nil {
		c.mu.Lock()
		values[key] = v
		c.mu.Unlock()
	}
	return v, err
}
