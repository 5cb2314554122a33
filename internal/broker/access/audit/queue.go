// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"sync"

	"gregor/internal/base/wait"
)

const (
	maxQueued = 16 << 20  // bytes that wait for one destination
	maxWrite  = 256 << 10 // bytes after which no record is added to a write
)

// queue has the records that wait for one destination.
type queue struct {
	write   Writer
	changed func(error)
	gap     func(lost int) []byte // returns the record that stands for dropped ones
	added   chan struct{}         // capacity 1

	mu        sync.Mutex // a leaf: guards what follows
	records   [][]byte
	bytes     int
	written   int64
	dropped   int64
	untold    int // dropped since the last record about that
	failing   bool
	attempted chan struct{} // closed and replaced after each write
}

func newQueue(write Writer, changed func(error), gap func(int) []byte) *queue {
	return &queue{write: write, changed: changed, gap: gap, added: make(chan struct{}, 1), attempted: make(chan struct{})}
}

// add drops the record if limit bytes wait already.
func (q *queue) add(record []byte, limit int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes >= limit {
		q.dropped++
		q.untold++
		return
	}
	q.records, q.bytes = append(q.records, record), q.bytes+len(record)
	select {
	case q.added <- struct{}{}:
	default:
	}
}

// run writes the records in their order until ctx ends.
func (q *queue) run(ctx context.Context) {
	for ctx.Err() == nil {
		records := q.next()
		if len(records) == 0 {
			select {
			case <-q.added:
			case <-ctx.Done():
			}
			continue
		}
		err := q.write(ctx, records)
		if q.finish(len(records), err) && ctx.Err() == nil {
			q.changed(err)
		}
		if err != nil {
			_ = wait.Sleep(ctx, interval)
		}
	}
}

func (q *queue) next() [][]byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := 0
	for bytes := 0; n < len(q.records) && bytes < maxWrite; n++ {
		bytes += len(q.records[n])
	}
	return q.records[:n:n]
}

// finish takes the result of a write of n records, and tells whether it differs from the one before.
func (q *queue) finish(n int, err error) (changed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	close(q.attempted)
	q.attempted = make(chan struct{})
	changed, q.failing = q.failing != (err != nil), err != nil
	if q.failing {
		return changed
	}
	for _, r := range q.records[:n] {
		q.bytes -= len(r)
	}
	clear(q.records[:n])
	q.records, q.written = q.records[n:], q.written+int64(n)
	if q.untold > 0 {
		gap := q.gap(q.untold)
		q.records = append(q.records, gap)
		q.bytes += len(gap)
		q.untold = 0
	}
	return changed
}

// wait returns when the records that wait now are written, the destination fails, or ctx ends.
func (q *queue) wait(ctx context.Context) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for end := q.written + int64(len(q.records)); q.written < end && !q.failing && ctx.Err() == nil; {
		attempted := q.attempted
		q.mu.Unlock()
		select {
		case <-attempted:
		case <-ctx.Done():
		}
		q.mu.Lock()
	}
}

func (q *queue) backlog() (waiting, dropped int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return int64(len(q.records)), q.dropped
}
