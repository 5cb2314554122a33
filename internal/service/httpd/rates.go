// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"sync"
	"time"
)

// maxRateKeys bounds the memory of Rates. Beyond it the keys that were not seen for longest are forgotten.
const maxRateKeys = 50_000

// Rates is a token bucket for each key.
//
// Concurrency: guarded by mu.
type Rates[K comparable] struct {
	interval, tolerance time.Duration

	mu sync.Mutex
	// When each bucket is full again, in two generations.
	recent, older map[K]time.Time
}

// NewRates returns buckets of burst tokens.
func NewRates[K comparable](perSecond, burst int) *Rates[K] {
	interval := time.Second / time.Duration(perSecond)
	return &Rates[K]{interval: interval, tolerance: interval * time.Duration(burst-1), recent: map[K]time.Time{}}
}

// Take takes a token, and returns false if there is none.
func (r *Rates[K]) Take(key K, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	debt := r.debt(key, now)
	taken := debt <= r.tolerance
	if taken {
		debt += r.interval
	}
	if len(r.recent) >= maxRateKeys {
		r.older, r.recent = r.recent, map[K]time.Time{}
	}
	r.recent[key] = now.Add(debt)
	return taken
}

// Exhausted tells whether Take would fail.
func (r *Rates[K]) Exhausted(key K, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.debt(key, now) > r.tolerance
}

func (r *Rates[K]) debt(key K, now time.Time) time.Duration {
	full, ok := r.recent[key]
	if !ok {
		full = r.older[key]
	}
	return max(full.Sub(now), 0)
}
