// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"sync"
	"time"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/internal/base/wait"
)

const (
	maxQueueBytes  = 512 << 10
	recordOverhead = 800 // It is about the memory of a record besides its row.
)

// queue passes records from the goroutine that captures them to the task's Read.
//
// It holds whole changes, so that a Read never ends between the records of one. It holds the offset behind the last
// change that it was given, and at most one change beyond its limit.
type queue struct {
	limit         int
	filled, freed chan struct{}

	mu      sync.Mutex
	records []connect.Record
	bytes   int
	at      offset.Offset
	moved   bool // It is set if at has not been taken.
	err     error
}

// taken is the content of a queue.
type taken struct {
	records []connect.Record
	at      *offset.Offset // It is nil if it has not moved.
	err     error
}

func newQueue(budget int) *queue {
	return &queue{limit: min(budget/8, maxQueueBytes), filled: make(chan struct{}, 1), freed: make(chan struct{}, 1)}
}

// put waits for room after it has added the records.
func (q *queue) put(ctx context.Context, records []connect.Record, at *offset.Offset, size int) error {
	q.mu.Lock()
	wake := !q.moved || (len(q.records) == 0 && len(records) > 0)
	q.records = append(q.records, records...)
	if len(records) > 0 {
		q.bytes += size + len(records)*recordOverhead
	}
	q.at, q.moved = *at, true
	full := q.bytes > q.limit
	q.mu.Unlock()
	if wake {
		wait.Wake(q.filled)
	}
	for full {
		select {
		case <-q.freed:
		case <-ctx.Done():
			return ctx.Err()
		}
		q.mu.Lock()
		full = q.bytes > q.limit
		q.mu.Unlock()
	}
	return nil
}

// end makes take return err with what is left.
func (q *queue) end(err error) {
	q.mu.Lock()
	q.err = err
	q.mu.Unlock()
	wait.Wake(q.filled)
}

// take waits for records, the end, or the deadline if that is not zero. It waits for an offset without records only
// from quietUntil on, which limits how often a database without captured changes has its offset stored.
// The queue fills the spare slice next.
func (q *queue) take(ctx context.Context, spare []connect.Record, quietUntil, deadline time.Time) taken {
	for {
		q.mu.Lock()
		wake := deadline
		if q.moved && (wake.IsZero() || quietUntil.Before(wake)) {
			wake = quietUntil
		}
		isDue := !wake.IsZero() && !time.Now().Before(wake)
		if len(q.records) > 0 || q.err != nil || isDue || ctx.Err() != nil {
			defer q.mu.Unlock()
			return q.empty(spare)
		}
		q.mu.Unlock()
		var timer <-chan time.Time
		if !wake.IsZero() {
			timer = time.After(time.Until(wake))
		}
		select {
		case <-q.filled:
		case <-timer:
		case <-ctx.Done():
		}
	}
}

func (q *queue) empty(spare []connect.Record) taken {
	t := taken{records: q.records, err: q.err}
	if q.moved {
		t.at = new(q.at)
	}
	clear(spare)
	q.records = spare[:0]
	q.bytes, q.moved = 0, false
	wait.Wake(q.freed)
	return t
}
