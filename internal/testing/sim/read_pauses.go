// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
)

// readPauses stops reads of a log at their file operations, so that retention, compaction and truncation run between their steps.
//
// A goroutine that sleeps while it holds a sync.Mutex can stop the bubble's clock for good. So the call stack decides
// which operations may be paused.
type readPauses struct {
	oneIn   int
	longest time.Duration
	ended   atomic.Bool

	mu     sync.Mutex // guards random; a leaf
	random *rand.Rand
}

var (
	// pausable has parts of the names of functions that read: for consumers, searches, compaction, and to send a response.
	pausable = []string{"replica.(*Partition).Read", "replica.(*Partition).search", "storage/clean.", "protocol/wire.(*output"}
	// locking has those of functions that hold a mutex meanwhile.
	locking = []string{"Locked", "Replica", "replicaFetch", "Rebuild", "rebuild", "ensureOpen", "Replace", "broker/tier.", "followerTap"}
)

func newReadPauses(seed uint64, oneIn int, longest time.Duration) *readPauses {
	return &readPauses{oneIn: oneIn, longest: longest, random: rand.New(rand.NewPCG(seed, 5))}
}

func (p *readPauses) wrap(disk vfs.FS) vfs.FS {
	faulty := vfs.NewFaulty(disk)
	faulty.Add(vfs.Rule{Ops: vfs.OpOpen | vfs.OpRead | vfs.OpStat, Before: p.pause})
	return faulty
}

func (p *readPauses) pause(call vfs.Call) {
	p.mu.Lock()
	chosen, share := p.random.IntN(p.oneIn) == 0, p.random.Float64()
	p.mu.Unlock()

	// Most pauses are short. A segment is opened seldom, and that is the one step at which it can be gone.
	if call.Op == vfs.OpOpen && strings.HasSuffix(call.Path, segment.LogSuffix) {
		chosen = true
	} else {
		share *= share * share
	}
	if chosen && !p.ended.Load() && mayPause() {
		time.Sleep(time.Duration(share * float64(p.longest)))
	}
}

func mayPause() bool {
	var callers [48]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(3, callers[:])])
	reads := false
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		within := func(part string) bool { return strings.Contains(frame.Function, part) }
		if slices.ContainsFunc(locking, within) {
			return false
		}
		reads = reads || slices.ContainsFunc(pausable, within)
	}
	return reads
}
