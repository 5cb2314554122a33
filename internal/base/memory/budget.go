// SPDX-License-Identifier: Apache-2.0

// Package memory divides the memory of the process among its uses.
package memory

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
)

// A Budget is the memory that a process may use, and what each use holds of it. It is safe for concurrent use.
type Budget struct {
	limit  int64
	shares map[Use]*share // It does not change after New.

	mu       sync.Mutex
	counters map[*func() int64]Use
}

// A share grants reservations in the order of arrival.
type share struct {
	size     int64
	turns    *semaphore.Weighted
	reserved atomic.Int64
}

// New returns a budget of limit bytes.
func New(limit int64) *Budget {
	b := &Budget{limit: limit, shares: map[Use]*share{}, counters: map[*func() int64]Use{}}
	for use, part := range thousandths {
		size := limit / 1000 * part
		b.shares[use] = &share{size: size, turns: semaphore.NewWeighted(size)}
	}
	return b
}

var process atomic.Pointer[Budget]

// assumedLimit is the limit of a process that has not called SetProcess.
const assumedLimit = 4 << 30

// Process returns the budget of this process.
func Process() *Budget {
	if process.Load() == nil {
		process.CompareAndSwap(nil, New(assumedLimit))
	}
	return process.Load()
}

// SetProcess replaces the budget of this process. It is called before anything has been sized by the former one.
func SetProcess(b *Budget) { process.Store(b) }

// Limit returns the bytes that the process may use for everything.
func (b *Budget) Limit() int64 { return b.limit }

// Share returns the bytes that a use may hold.
func (b *Budget) Share(use Use) int64 { return b.shares[use].size }

// Reserve waits until the share of a use has room for n bytes, and returns the function that releases them.
//
// Work that is larger than the share runs alone. A caller that holds a reservation must not wait for a second one of that use.
func (b *Budget) Reserve(ctx context.Context, use Use, n int64) (release func(), err error) {
	s := b.shares[use]
	weight := min(n, s.size)
	if err := s.turns.Acquire(ctx, weight); err != nil {
		return nil, err
	}

	s.reserved.Add(n)
	return func() {
		s.reserved.Add(-n)
		s.turns.Release(weight)
	}, nil
}

// Count adds what held returns to the bytes of a use, until stop is called. It is for memory that is not reserved.
func (b *Budget) Count(use Use, held func() int64) (stop func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.counters[&held] = use
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.counters, &held)
	}
}

// Held returns the bytes that each use holds now.
func (b *Budget) Held() map[Use]int64 {
	held := map[Use]int64{}
	for use, s := range b.shares {
		held[use] = s.reserved.Load()
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	for count, use := range b.counters {
		held[use] += (*count)()
	}
	return held
}

// Admit returns a *LimitError if n more bytes of a client's new work would get the process killed.
func (b *Budget) Admit(use Use, n int64) error {
	for _, held := range b.Held() {
		n += held
	}
	if n > b.limit {
		return &LimitError{Use: use, Limit: b.limit}
	}
	return nil
}

// A LimitError is the refusal of new work.
type LimitError struct {
	Use   Use
	Limit int64
}

func (e *LimitError) Error() string {
	return fmt.Sprintf("the node has no memory for more %s within its limit of %d MiB", e.Use, e.Limit>>20)
}
