// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/storage/pace"
	"gregor/internal/broker/storage/segment"
)

const (
	// freePools is the free space that tails need, in sizes of the pool. It is more than they reserve, so that they
	// do not make the disk full for other logs.
	freePools = 16
)

// tailWriter writes the full pieces of a directory's tails, and ends the idle ones. It takes no lock of a log.
type tailWriter struct {
	dir  *Dir
	wake chan struct{} // It has the capacity 1.
	// enabled is set if there is a pool, until the file system turns out not to support tails.
	enabled atomic.Bool

	mu sync.Mutex // It is a leaf.
	// busyFrom has the size that each tail must have at the next check to go on.
	busyFrom map[*segment.Tail]int64
	due      []*segment.Tail
}

func (w *tailWriter) init(d *Dir) {
	w.dir = d
	w.wake = make(chan struct{}, 1)
	w.busyFrom = map[*segment.Tail]int64{}
	w.enabled.Store(d.cfg.Tails != nil && d.cfg.Tails.Bytes() > 0)
}

func (w *tailWriter) add(t *segment.Tail) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.busyFrom[t] = 0
	wait.Wake(w.wake)
}

func (w *tailWriter) enqueue(t *segment.Tail) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.due = append(w.due, t)
	wait.Wake(w.wake)
}

func (w *tailWriter) all() []*segment.Tail {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.busyFrom))
}

// run is the writer's goroutine; quit ends it. It has no timer while there are no tails.
func (w *tailWriter) run() {
	defer w.dir.goroutines.running.Done()
	var check <-chan time.Time
	for {
		select {
		case <-w.dir.goroutines.quit:
			return
		case <-w.wake:
			w.writeDue()
		case <-check:
			check = nil
			w.endIdle()
		}

		if check == nil && len(w.all()) > 0 {
			check = time.After(pace.TailPeriod)
		}
	}
}

func (w *tailWriter) writeDue() {
	w.mu.Lock()
	due := w.due
	w.due = nil
	w.mu.Unlock()

	_ = wait.InParallel(len(due), syncsAtOnce, func(i int) error {
		due[i].WriteDue()
		return nil
	})
}

// endIdle also gives the memory of a failed directory back to the others.
func (w *tailWriter) endIdle() {
	if w.dir.Err() != nil {
		w.dropAll()
	}

	hasRoom := w.diskHasRoom()
	for _, t := range w.all() {
		if !w.checkBusy(t) || !hasRoom {
			_ = t.End() // It reports its own failure.
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.busyFrom, func(t *segment.Tail, _ int64) bool { return t.Ended() })
}

// checkBusy tells whether a tail has grown by a piece since the last call.
func (w *tailWriter) checkBusy(t *segment.Tail) bool {
	size := t.Size()

	w.mu.Lock()
	defer w.mu.Unlock()
	busy := size >= w.busyFrom[t]
	w.busyFrom[t] = size + w.dir.cfg.Tails.PieceBytes()
	return busy
}

func (w *tailWriter) diskHasRoom() bool {
	usage, err := w.dir.Usage()
	return err == nil && usage.Free >= freePools*w.dir.cfg.Tails.Bytes()
}

func (w *tailWriter) dropAll() {
	for _, t := range w.all() {
		t.Drop()
	}
}

// writeTails puts into the files what only the tails of some of the items have.
func writeTails[T any](items []T, tailOf func(T) *segment.Tail) error {
	var tails []*segment.Tail
	for _, item := range items {
		if t := tailOf(item); t != nil {
			tails = append(tails, t)
		}
	}
	if tails == nil {
		return nil
	}
	return wait.InParallel(len(tails), syncsAtOnce, func(i int) error { return tails[i].WriteAll() })
}
