// SPDX-License-Identifier: Apache-2.0

// Package renewal caches a credential that expires, such as an OAuth token or a Kerberos ticket, and
// replaces it when it is needed late in its life.
package renewal

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"gregor/internal/config"
)

const (
	// minInterval is the shortest time between two fetches.
	minInterval = time.Second
	// maxFetchWait is how long a fetch may delay those who could use the previous credential.
	maxFetchWait = 500 * time.Millisecond
)

// Cache holds one credential. While its issuer fails, the credential is used until it expires.
//
// Concurrency: mu guards the fields below it. Fetch runs on a goroutine of its own, one at a time, so
// that callers with short deadlines cannot keep it from finishing. It must end by itself.
type Cache[T any] struct {
	Fetch    func() (credential T, expires time.Time, err error)
	Schedule config.Renewal

	mu           sync.Mutex
	credential   T
	due, expires time.Time
	began, ended time.Time     // of the last fetch
	err          error         // of the last fetch
	fetching     chan struct{} // closed at the end of the fetch; nil: there is none
}

// Get returns the credential.
func (c *Cache[T]) Get(ctx context.Context) (credential T, err error) {
	if fetched, giveUp := c.fetchIfDue(); fetched != nil {
		select {
		case <-fetched:
		case <-giveUp:
		case <-ctx.Done():
			return credential, ctx.Err()
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil && !time.Now().Before(c.expires) {
		return credential, c.err
	}
	return c.credential, nil
}

// Invalidate makes the credential due for renewal.
func (c *Cache[T]) Invalidate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.due = time.Time{}
}

func (c *Cache[T]) fetchIfDue() (fetched <-chan struct{}, giveUp <-chan time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Before(c.due) || now.Sub(c.ended) < minInterval {
		return nil, nil
	}
	if c.fetching == nil {
		c.fetching, c.began = make(chan struct{}), now
		go c.fetch()
	}
	if c.expires.Sub(now) > maxFetchWait {
		giveUp = time.After(maxFetchWait - now.Sub(c.began))
	}
	return c.fetching, giveUp
}

func (c *Cache[T]) fetch() {
	credential, expires, err := c.Fetch()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended, c.err = time.Now(), err
	if err == nil {
		c.credential, c.expires = credential, expires
		c.due = c.ended.Add(dueAfter(c.Schedule, max(expires.Sub(c.ended), 0), rand.Float64()))
	}
	close(c.fetching)
	c.fetching = nil
}

// dueAfter returns the age at which a credential is replaced (KIP-255). The minimum period and the
// buffer count only if the lifetime has room for both.
func dueAfter(s config.Renewal, lifetime time.Duration, random float64) time.Duration {
	age := time.Duration(float64(lifetime) * min(s.Factor+s.Jitter*random, 1))
	if s.MinPeriod > lifetime-s.Buffer {
		return age
	}
	return min(max(age, s.MinPeriod), lifetime-s.Buffer)
}
