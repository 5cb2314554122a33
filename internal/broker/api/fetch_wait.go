// SPDX-License-Identifier: Apache-2.0

package api

import (
	"sync/atomic"
	"time"

	"gregor/internal/protocol/wire"
)

// awaitRecords registers the request as a waiter at all its partitions. It returns nil if one
// of them has changed since it was read. The records read so far are released, and read again
// for the response.
func (s *fetchState) awaitRecords(wait time.Duration) *fetchWait {
	n := int64(len(s.partitions))
	if s.f.waitingPartitions.Add(n) > int64(s.f.cfg.WaitingPartitions) {
		// Differs from Kafka, which has no such limit: the client gets an empty response.
		s.f.waitingPartitions.Add(-n)
		return nil
	}
	w := &fetchWait{state: s, done: make(chan struct{})}
	w.missingBytes.Store(int64(s.minBytes() - s.recordBytes))
	iso := s.isolation()
	for i := range s.partitions {
		p := &s.partitions[i]
		if p.result.Pending != nil {
			p.result.Pending.Notify(w)
		} else if !p.partition.AwaitReadable(iso, p.result.Bound, w) {
			for j := range i {
				s.partitions[j].partition.Forget(w)
			}
			s.f.waitingPartitions.Add(-n)
			return nil
		}
	}
	s.releaseRecords()
	// Waiting requests hold no memory reservation; FetchConfig.WaitingPartitions bounds them.
	s.f.cfg.Memory.release(s.reservedMemory)
	s.reservedMemory = 0
	s.quota.watch.pause()
	w.timer = time.AfterFunc(wait, w.finish)
	return w
}

// defaultWaitingPartitions is the default of FetchConfig.WaitingPartitions.
const defaultWaitingPartitions = 200_000

// fetchWait is a consumer's fetch that waits for min bytes or max wait. It is not pooled,
// because a late Wake would reach another request.
type fetchWait struct {
	state        *fetchState
	missingBytes atomic.Int64 // until there are min bytes
	finished     atomic.Bool
	done         chan struct{}
	timer        *time.Timer
}

func (w *fetchWait) Wake(newBytes int) {
	if w.missingBytes.Add(-int64(newBytes)) <= 0 {
		w.finish()
	}
}

func (w *fetchWait) finish() {
	if !w.finished.Swap(true) {
		close(w.done)
	}
}

func (w *fetchWait) Done() <-chan struct{} { return w.done }
func (w *fetchWait) ReadOn() bool          { return false }

// Reply reads the partitions again and returns the response.
func (w *fetchWait) Reply() wire.Reply {
	w.stopWaiting()
	w.state.quota.watch.resume()
	w.state.read(&Call{})
	return w.state.reply()
}

// Cancel is called instead of Reply if the connection has ended.
func (w *fetchWait) Cancel() {
	w.stopWaiting()
	w.state.Release()
}

func (w *fetchWait) stopWaiting() {
	w.timer.Stop()
	w.state.f.waitingPartitions.Add(-int64(len(w.state.partitions)))
	for i := range w.state.partitions {
		w.state.partitions[i].partition.Forget(w)
	}
}
