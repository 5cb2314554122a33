// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/service/sizing"
)

const (
	// usualTaskMemory is the default of gregor.task.memory before it is scaled.
	usualTaskMemory = 64 << 20
	// ownBytes are what a task may always hold, so that others cannot make it write tiny batches.
	ownBytes = 1 << 20
)

// sizeMemory gives gregor.task.memory its default in this process.
func (c *configured) sizeMemory() {
	c.sizedMemory = !c.config.Has(taskMemory)
	if c.sizedMemory {
		c.config[taskMemory] = strconv.FormatInt(sizing.Scaled(usualTaskMemory), 10)
	}
}

// running has the budgets of the tasks of this process.
var running budgets

type budgets struct {
	mu  sync.Mutex // It is a leaf, and guards all.
	all map[*budget]struct{}
	// count is the length of all.
	count atomic.Int64
}

func (r *budgets) used() (n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for b := range r.all {
		n += b.used()
	}
	return n
}

// join counts the budget as memory of the services, until leave is called.
func (b *budget) join() (leave func()) {
	running.mu.Lock()
	defer running.mu.Unlock()
	if running.all == nil {
		running.all = map[*budget]struct{}{}
	}
	running.all[b] = struct{}{}
	running.count.Add(1)
	stop := memory.Process().Count(memory.Services, b.used)

	return func() {
		stop()
		running.mu.Lock()
		defer running.mu.Unlock()
		delete(running.all, b)
		running.count.Add(-1)
	}
}

// crowded tells whether a task that would hold n bytes must give way. A task within its equal part of the share never does, and no
// task does while the process has memory to lend. Tasks take no loan, because they ask again before each step.
func (b *budget) crowded(n int64) bool {
	if !b.shared || n <= ownBytes {
		return false
	}
	share := memory.Process().Share(memory.Services)
	return n*running.count.Load() > share && running.used() > share+memory.Process().Lendable()
}

// transactionLimit returns the most bytes of a transaction that only the connector can end. The task cannot give way by
// committing early, so a scaled default must not fail a transaction that fits into the process.
func (b *budget) transactionLimit() int64 {
	if !b.shared {
		return b.limit
	}
	return max(b.limit, min(usualTaskMemory, memory.Process().Limit()/4))
}

// hardLimit returns the budget that the connector is told. Connectors derive limits from it that fail work or change results, such as
// the largest call or the rows of a window. So a default that was scaled down only slows the task, by reserve and awaitRoom.
func (b *budget) hardLimit() int64 {
	if !b.shared {
		return b.limit
	}
	return max(b.limit, usualTaskMemory)
}

// memoryWaitSince returns since when a consumer of the task has had no memory for its next batch, or the zero time.
func (c *configured) memoryWaitSince() time.Time {
	if c.memoryWaits == nil {
		return time.Time{}
	}
	return c.memoryWaits.Since()
}

// withMemoryWait adds a wait for memory to the status of a running task. Without it, the task would seem to wait for new records.
func withMemoryWait(s Status, since, now time.Time) Status {
	const what = "waiting for memory to decompress its next records, which other consumers of this process hold"
	if since.IsZero() || !s.Stall.Since.IsZero() {
		return s
	}

	waited := now.Sub(since)
	if waited >= noticeable {
		s.Waiting = fmt.Sprintf("%s (%v)", what, waited.Truncate(time.Second))
	}
	if waited >= stalledAfter {
		s.Stall = Stall{Since: since, Obstacle: what + "; raise the memory limit, or run fewer tasks on this worker"}
	}
	return s
}
