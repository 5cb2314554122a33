// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// minWorkingRoom is what a small node keeps free for requests, garbage, the kernel and the pages of the program.
	minWorkingRoom = 96 << 20
	// admissionsPerReading bounds the calls of Admit between two readings, because callers' sizes are only estimates.
	admissionsPerReading = 64
	// minCollectionPause is the least time between two collections that Admit forces.
	minCollectionPause = time.Second
)

// ThresholdOf returns how much a process with that limit may hold before Admit refuses anything. The rest is room for the work that is
// never refused, for garbage and for the page cache.
func ThresholdOf(limit int64) int64 { return limit - max(limit/4, min(limit/2, minWorkingRoom)) }

// Threshold is ThresholdOf the limit.
func (b *Budget) Threshold() int64 { return ThresholdOf(b.Limit()) }

// thresholdFor lets the uses be refused in turn, so that a node that is full of partitions still accepts the clients that use them.
func (b *Budget) thresholdFor(use Use) int64 {
	limit := b.Limit()
	first := ThresholdOf(limit)
	switch use {
	case Groups, Producers:
		return first + (limit-first)/16
	case Connections, Requests:
		return first + (limit-first)/4
	default:
		return first
	}
}

// InUse returns what the process holds, without garbage, as of the last collection. It includes the Java child.
func (b *Budget) InUse() int64 {
	r := b.meter.read()
	if r.collections == 0 {
		r.live = r.objects
	}
	return r.live + r.overhead + b.outside(r)
}

// Collections returns how many collections have ended. InUse is as of the last one.
func (b *Budget) Collections() int64 { return b.meter.read().collections }

// Spare returns what one piece of work may take beyond its share: all that the process does not use, less room for the system.
func (b *Budget) Spare() int64 { return b.Limit() - b.Limit()/8 - b.InUse() }

// admission is the state of Admit.
type admission struct {
	// credit is what may be admitted without a reading. Each admission takes at least minCharge of it.
	credit    atomic.Int64
	minCharge atomic.Int64

	mu sync.Mutex // It is held for a reading and a forced collection, and guards what follows.
	// lastForced is when the last forced collection ended, and pause is how long the next one must wait.
	lastForced time.Time
	pause      time.Duration
	// unseen is what was admitted while collections had that value, and so is missing from the live heap.
	unseen      int64
	collections int64
}

// Admit returns a *LimitError if n more bytes of a client's new work would take the process beyond the threshold of that use.
//
// It judges by measuring the process, so it also sees memory that no use counts. Far from the threshold, most calls cost two
// atomic operations. Near it, a call may wait for a collection, so that garbage is no reason to refuse.
func (b *Budget) Admit(use Use, n int64) error {
	a := &b.admission
	if a.credit.Add(-max(n, a.minCharge.Load(), 1)) >= 0 {
		return nil
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	a.credit.Store(0)
	r := b.meter.read()
	others := r.overhead + b.outside(r)
	// All uses share the credit, so it comes from the lowest threshold.
	if spare := b.Threshold() - others - r.objects - n; spare >= 0 {
		a.minCharge.Store(spare / 8 / admissionsPerReading)
		a.credit.Store(spare / 8)
		return nil
	}

	threshold := b.thresholdFor(use)
	if a.take(r, threshold-others, n) {
		return nil
	}
	if n <= threshold && a.collect(b.meter) {
		r = b.meter.read()
		if a.take(r, threshold-r.overhead-b.outside(r), n) {
			return nil
		}
	}

	b.accounts[use].refused.Add(1)
	return &LimitError{Use: use, Limit: b.Limit(), Source: b.Source()}
}

// take admits n bytes if the live heap has room for them and for those that were admitted since it was measured.
func (a *admission) take(r reading, room, n int64) bool {
	if r.collections != a.collections {
		a.collections, a.unseen = r.collections, 0
	}
	if r.live+a.unseen+n > room {
		return false
	}

	a.unseen += n
	return true
}

// collect forces a collection, unless that would take more than a tenth of the time.
func (a *admission) collect(m meter) bool {
	// The time is negative if the last call was on the other side of a synctest bubble.
	if since := time.Since(a.lastForced); since >= 0 && since < a.pause {
		return false
	}

	began := time.Now()
	m.collect()
	a.lastForced = time.Now()
	a.pause = max(minCollectionPause, 10*a.lastForced.Sub(began))
	return true
}

// A LimitError is the refusal of new work.
type LimitError struct {
	Use    Use
	Limit  int64
	Source Source
}

func (e *LimitError) Error() string {
	return fmt.Sprintf("the node has no memory for more %s within its limit of %d MiB%s", e.Use, e.Limit>>20, e.Source.remark())
}

func (s Source) remark() string {
	switch s {
	case FromSetting:
		return " (gregor.memory.bytes)"
	case FromCgroup:
		return " (the limit of its container or cgroup)"
	case FromMachine:
		return " (the memory of its machine)"
	case Assumed:
		return " (assumed; set gregor.memory.bytes)"
	}
	return ""
}
