// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/bytesize"
)

// This file decides whether the process has memory for new long-lived state, such as a partition, a
// group member or a connection.
//
// The problem. Clients can create such state without limit. If the process exceeds its memory
// limit, the system kills it, and all clients lose their broker. It is better to refuse the new
// state with a clear error, and keep serving what exists.
//
// The obvious solution is to add up the sizes of all admitted things. But these sizes are
// estimates, and the sum misses all memory that nobody counts. Measuring the process on each call
// has two other faults: it is too slow for a call on the path of a request, and the heap includes
// garbage, which is no reason to refuse. So Admit measures the process, but as rarely as the
// distance to the threshold allows.
//
// The steps:
//
//  1. Subtract the size from a credit, with two atomic operations. If the credit suffices, admit.
//  2. Otherwise measure the process, including its garbage. If it is below the threshold even so,
//     admit, and set the credit to an eighth of the distance. Each call takes at least 1/64 of that
//     credit, so wrong estimates are soon corrected by the next measurement.
//  3. Otherwise take the live heap as of the last garbage collection, and add what this step has
//     admitted since then. If the new state fits below the threshold of its use, admit.
//  4. Otherwise force a collection, and try step 3 again. Forced collections are at least a second
//     apart, and take at most about a tenth of the time.
//  5. Otherwise refuse with a LimitError.
//
// For example, with a limit of 1,024 MiB, new partitions are refused at 768 MiB, groups and
// producers at 784 MiB, and connections and large requests at 832 MiB. If the process holds 368
// MiB, step 2 grants a credit of about 50 MiB, and no call measures again until that credit or 64
// calls are used up. If the process holds 800 MiB of which 500 MiB were live at the last
// collection, step 3 admits a partition without a new collection.

const (
	// minWorkingRoom is the memory that a small node keeps free for requests, garbage, the kernel
	// and the pages of the program.
	minWorkingRoom = 96 << 20
	// admissionsPerReading limits the calls of Admit between two measurements, because the callers'
	// sizes are only estimates.
	admissionsPerReading = 64
	// minCollectionPause is the least time between two collections that Admit forces.
	minCollectionPause = time.Second
)

// ThresholdOf returns how many bytes a process with that limit may hold before Admit refuses
// anything. The rest of the limit is left for work that is never refused, for garbage and for the
// page cache.
func ThresholdOf(limit int64) int64 { return limit - max(limit/4, min(limit/2, minWorkingRoom)) }

// Threshold returns ThresholdOf for the budget's limit.
func (b *Budget) Threshold() int64 { return ThresholdOf(b.Limit()) }

// thresholdFor returns the threshold of one use. The thresholds differ, so that a node that is full
// of partitions still accepts the clients of those partitions.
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

// InUse returns the bytes that the process held at the last garbage collection, without garbage. It
// includes the child process for Java plug-ins.
func (b *Budget) InUse() int64 {
	r := b.meter.read()
	if r.collections == 0 {
		r.live = r.objects
	}
	return r.live + r.overhead + b.outside(r)
}

// Collections returns how many garbage collections have ended. When the number rises, InUse has a
// new measurement.
func (b *Budget) Collections() int64 { return b.meter.read().collections }

// Spare returns how many bytes one piece of work may take beyond its share: all memory that the
// process does not use, except an eighth of the limit for the system.
func (b *Budget) Spare() int64 { return b.Limit() - b.Limit()/8 - b.InUse() }

// admission is the state of Admit.
type admission struct {
	// credit is the bytes that may be admitted without a measurement. Each admission takes at least
	// minCharge from the credit.
	credit    atomic.Int64
	minCharge atomic.Int64

	mu sync.Mutex // It is held during a measurement and a forced collection, and guards the fields below.
	// lastForced is when the last forced collection ended, and pause is how long the next one must wait.
	lastForced time.Time
	pause      time.Duration
	// unseen is the bytes that take has admitted since the last garbage collection, which the
	// measured live heap does not include yet. collections is the number of that collection.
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

// take admits n bytes if the live heap, the bytes admitted since its measurement, and n together
// fit into room.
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

// collect forces a garbage collection, and reports whether it did. It declines if the last forced
// collection was too recent.
func (a *admission) collect(m meter) bool {
	// The elapsed time is negative if one of the two calls was inside a testing/synctest bubble,
	// which has its own clock.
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
	return fmt.Sprintf("the node has no memory for more %s within its limit of %s%s", e.Use, bytesize.Text(e.Limit), e.Source.remark())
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
