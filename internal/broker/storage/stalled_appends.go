// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"sync/atomic"
	"time"
)

// appendStalls notices the appends to a directory that do not return.
type appendStalls struct {
	all     appendTracker
	watched watchedAppends
}

// appendTracker detects that no append to a directory's logs returns: a disk may hang in a write
// before anything waits for a flush (a frozen file system, a full page cache). Appends only
// count, so that they need not read a clock; the goroutine that calls since, about once a
// second, notes the time.
type appendTracker struct {
	underWay, ended atomic.Int64 // number of appends under way, and of all that have returned

	// Used only by the goroutine that calls since.
	seen  int64
	first time.Time // no append has returned since then; zero: none is under way
}

func (w *appendTracker) begin() { w.underWay.Add(1) }

func (w *appendTracker) end() {
	w.ended.Add(1)
	w.underWay.Add(-1)
}

// stalledSince returns the time since which appends have been under way and none has returned; the
// zero time if none is under way.
func (w *appendTracker) stalledSince(now time.Time) time.Time {
	ended := w.ended.Load()
	switch {
	case w.underWay.Load() == 0:
		w.first = time.Time{}
	case w.first.IsZero() || ended != w.seen:
		w.first = now
	}
	w.seen = ended
	return w.first
}

// AppendSince returns the time since which no append to the directory has returned although
// some are under way, to the accuracy of the calls, or since which the write of a tail has not; the zero time if
// there is none. Only one goroutine may call it.
func (d *Dir) AppendSince(now time.Time) time.Time {
	oldest := d.appends.all.stalledSince(now)
	for _, t := range d.tails.all() {
		if since := t.WritingSince(); !since.IsZero() && (oldest.IsZero() || since.Before(oldest)) {
			oldest = since
		}
	}
	return oldest
}

// watchedAppends detects that one append does not return, even while others do. It counts only the appends that
// topics with LogConfig.AllButOne wait for.
//
// An append counts in the generation in which it began. Each check begins a new generation, unless the one before
// still has appends. Those have then been under way since before the previous check.
type watchedAppends struct {
	generation atomic.Uint32 // 0 or 1
	underWay   [2]atomic.Int64
}

// AppendWatch is an append that AppendBlocks knows of. The zero value is an append that is not watched.
type AppendWatch struct{ underWay *atomic.Int64 }

// WatchAppend is called before anything of an append that may wait for the disk, including its admission.
func (d *Dir) WatchAppend() AppendWatch {
	underWay := &d.appends.watched.underWay[d.appends.watched.generation.Load()]
	underWay.Add(1)
	return AppendWatch{underWay}
}

// End follows the append.
func (w AppendWatch) End() {
	if w.underWay != nil {
		w.underWay.Add(-1)
	}
}

// AppendBlocks reports whether a watched append has been under way since before the previous call. It never waits.
// Only one goroutine may call it.
func (d *Dir) AppendBlocks() bool {
	w := &d.appends.watched
	earlier := 1 - w.generation.Load()
	if w.underWay[earlier].Load() > 0 {
		return true
	}
	w.generation.Store(earlier)
	return false
}
