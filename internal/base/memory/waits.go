// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"sync"
	"time"
)

// Waits describes the work that waits for the memory of one use.
type Waits struct {
	// Jobs is the number of waits now, and Total is the number since the start.
	Jobs, Total int64
	// Lasted is how long at least one job has been waiting, without a break. It is 0 if none waits.
	Lasted time.Duration
}

// waitRecord is the state of BeginWait for one use.
type waitRecord struct {
	mu          sync.Mutex // It is a leaf, and guards what follows.
	jobs, total int64
	since       time.Time // It is when jobs last rose from 0.
}

// BeginWait records that a job waits for memory of a use, until end is called. That makes the wait visible in the metrics and, if
// it lasts, in doctor. All code that holds work back for lack of memory calls it, unless it waits in Reserve, which does so itself.
//
// Calls of end after the first do nothing.
func (b *Budget) BeginWait(use Use) (end func()) {
	w := &b.accounts[use].waits
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.jobs == 0 {
		w.since = time.Now()
	}
	w.jobs++
	w.total++

	return sync.OnceFunc(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.jobs--
	})
}

// Waits returns the waits of a use.
func (b *Budget) Waits(use Use) Waits {
	w := &b.accounts[use].waits
	w.mu.Lock()
	defer w.mu.Unlock()
	waits := Waits{Jobs: w.jobs, Total: w.total}
	if w.jobs > 0 {
		waits.Lasted = max(time.Since(w.since), 0)
	}
	return waits
}

// Waiting returns how many jobs wait for memory of a use.
func (b *Budget) Waiting(use Use) int64 { return b.Waits(use).Jobs }
