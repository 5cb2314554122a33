// SPDX-License-Identifier: Apache-2.0

package api

import (
	"sync/atomic"
	"time"

	"gregor/internal/protocol/wire"
)

// highWatermarkDelay delays a response that has only a new high watermark, so that it may
// carry more.
const highWatermarkDelay = 5 * time.Millisecond

// replicaFetchWait is a replica's fetch that waits for records.
type replicaFetchWait struct {
	state        *fetchState
	missingBytes atomic.Int64
	finished     atomic.Bool
	done         chan struct{}
	timer        *time.Timer
	delayed      bool // respondSoon was called; guarded by the session's queueMu
}

func (w *replicaFetchWait) Wake(newBytes int) {
	if w.missingBytes.Add(-int64(newBytes)) <= 0 {
		w.finish()
	}
}

// respondSoon limits the remaining wait to highWatermarkDelay. queueMu is held.
func (w *replicaFetchWait) respondSoon() {
	if !w.delayed {
		w.delayed = true
		w.timer.Reset(highWatermarkDelay)
	}
}

func (w *replicaFetchWait) finish() {
	if !w.finished.Swap(true) {
		close(w.done)
	}
}

func (w *replicaFetchWait) Done() <-chan struct{} { return w.done }
func (w *replicaFetchWait) ReadOn() bool          { return false }

func (w *replicaFetchWait) stopWaiting() {
	w.timer.Stop()
	x := w.state.replicaSession
	x.queueMu.Lock()
	if x.waiting == w {
		x.waiting = nil
	}
	x.queueMu.Unlock()
}

// Reply reads the partitions that have changed.
func (w *replicaFetchWait) Reply() wire.Reply {
	w.stopWaiting()
	s, x := w.state, w.state.replicaSession
	x.mu.Lock()
	defer x.mu.Unlock()
	x.requests++
	if !x.ended {
		x.addChanged(s)
		s.readForReplica(&Call{})
	}
	return s.reply()
}

// Cancel is called instead of Reply if the connection has ended.
func (w *replicaFetchWait) Cancel() {
	w.stopWaiting()
	w.state.Release()
}
