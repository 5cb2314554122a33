// SPDX-License-Identifier: Apache-2.0

package inflight

import (
	"math"
	"time"
)

// Stored is the stored state of a range of offsets.
type Stored struct {
	First, Last int64
	State       State
	Count       int16
}

// Load returns the window for a stored state, whose ranges must be ascending. Offsets between them
// are available. Retry delays begin again, because they are not stored.
func Load(now time.Time, rules Rules, start int64, ranges []Stored) *Window {
	w := &Window{Rules: rules, start: start, end: start}
	for _, s := range ranges {
		if s.Last < max(w.end, s.First) {
			continue
		}
		w.extend(s.First - 1)
		w.extend(s.Last)
		r := &w.runs[len(w.runs)-1]
		r.count = s.Count
		if s.State.done() || s.State == Archiving {
			r.state = s.State
		} else {
			r.until = rules.retryAt(now, s.Count)
		}
	}
	w.settle()
	return w
}

// Write has all changes that are not known to be stored.
type Write struct {
	Number uint64
	Start  int64
	// Complete counts the finished records from Start on, for the lag (KIP-1226).
	Complete int32
	Ranges   []Stored
}

// Needed returns the number of the write that stores all changes so far.
func (w *Window) Needed() uint64 { return w.needed }

// IsStored tells whether the write with a number, or a later one, has succeeded.
func (w *Window) IsStored(number uint64) bool { return number <= w.stored }

// Dirty tells whether there are changes to store.
func (w *Window) Dirty() bool { return w.needed > w.stored }

// BeginWrite returns what to store. If that fails, the next write has the changes again.
//
// Differs from Kafka, which undoes an acknowledgement after a failed write, although that may have
// been stored.
func (w *Window) BeginWrite() Write {
	w.begun++
	out := Write{Number: w.begun, Start: w.start, Complete: int32(min(w.complete, math.MaxInt32))}
	for i := range w.runs {
		if r := &w.runs[i]; r.write != 0 {
			out.Ranges = append(out.Ranges, Stored{First: r.first, Last: r.last, State: r.state, Count: r.count})
		}
	}
	return out
}

// Written notes that a write has succeeded.
func (w *Window) Written(number uint64) {
	w.stored = max(w.stored, number)
	if w.order != nil {
		w.unblock()
	}
	w.settle()
}
