// SPDX-License-Identifier: Apache-2.0

package scribe

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/connect/internal/backlog"
)

const (
	entryOverhead = 96 // bytes of memory besides the texts
	batchBytes    = 256 << 10
)

// entry is one message of a call.
type entry struct {
	category, message string
	truncated         bool
}

func (e entry) size() int { return len(e.category) + len(e.message) + entryOverhead }

// call is a Log call that has at least one entry.
type call struct {
	sender   string
	received time.Time
	stored   chan struct{} // closed when the brokers have acknowledged all entries

	// The queue's mutex guards these fields.
	entries []entry // those that next has not returned yet
	begun   bool    // next has returned some
	overdue bool
}

// part is a run of the entries of one call.
type part struct {
	call    *call
	entries []entry
	last    bool
}

// queue holds calls between their connections and the task. Room for each entry is reserved while it is decoded, and
// is free again when next returns the entry, when its call is withdrawn, or by release if the call is never added.
//
// A call that has begun cannot be withdrawn, so its messages arrive even if its sender was told to try later. Until they
// have, the queue reserves nothing more. Otherwise each of a sender's attempts during an outage would add a copy.
type queue struct {
	limit int
	added chan struct{} // wakes next

	mu       sync.Mutex
	calls    []*call
	reserved int
	account  backlog.Account
	overdue  int // calls that have begun, have timed out, and are not acknowledged
}

func newQueue(limit int, budget backlog.Budget) *queue {
	return &queue{limit: limit, added: make(chan struct{}, 1), account: backlog.NewAccount(budget)}
}

func (q *queue) reserve(bytes int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	// The task's budget counts only while calls are queued, so that a call within the limit succeeds at some time.
	isBehind := len(q.calls) > 0 && q.account.Exceeded()
	if q.overdue > 0 || q.reserved+bytes > q.limit || isBehind {
		return false
	}
	q.reserved += bytes
	q.account.Add(bytes)
	return true
}

func (q *queue) release(entries []entry) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.releaseLocked(entries)
}

func (q *queue) releaseLocked(entries []entry) {
	bytes := 0
	for _, e := range entries {
		bytes += e.size()
	}
	q.reserved -= bytes
	q.account.Remove(bytes)
}

func (q *queue) stalled() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.overdue > 0
}

func (q *queue) add(c *call) {
	q.mu.Lock()
	q.calls = append(q.calls, c)
	q.mu.Unlock()
	select {
	case q.added <- struct{}{}:
	default:
	}
}

// next waits for calls, and returns a batch of their entries in order. One goroutine calls it.
func (q *queue) next(ctx context.Context) ([]part, error) {
	for {
		if parts := q.take(); len(parts) > 0 {
			return parts, nil
		}
		select {
		case <-q.added:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (q *queue) take() (parts []part) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for size := 0; len(q.calls) > 0 && size < batchBytes; {
		c, n := q.calls[0], 0
		for ; n < len(c.entries) && size < batchBytes; n++ {
			size += c.entries[n].size()
		}
		p := part{call: c, entries: c.entries[:n], last: n == len(c.entries)}
		q.releaseLocked(p.entries)
		c.begun = true
		c.entries = c.entries[n:]
		if p.last {
			c.entries = nil
			q.calls = q.calls[1:]
		}
		parts = append(parts, p)
	}
	return parts
}

func (q *queue) acknowledge(c *call) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if c.overdue {
		q.overdue--
	}
	close(c.stored)
}

// giveUp ends the wait for a call, and tells whether it was stored after all. It is called at most once for a call.
func (q *queue) giveUp(c *call) (stored bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	select {
	case <-c.stored:
		return true
	default:
	}
	if c.begun {
		c.overdue = true
		q.overdue++
		return false
	}
	q.releaseLocked(c.entries)
	c.entries = nil
	q.calls = slices.DeleteFunc(q.calls, func(other *call) bool { return other == c })
	return false
}
