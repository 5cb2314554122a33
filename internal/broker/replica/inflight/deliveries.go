// SPDX-License-Identifier: Apache-2.0

package inflight

import "slices"

// Deliveries count the unfinished records of a window.
type Deliveries struct {
	Held, Released, Redelivered, Archiving int64
	// Most is the highest delivery count, and MostAt the first offset that has it.
	Most   int16
	MostAt int64
	// Blocked records wait for an earlier record of their key. Blocker is valid if there are any.
	Blocked int64
	Blocker Blocker
	// Full is set if the window takes no further offsets.
	Full bool
}

// Blocker is the record that holds back the most records.
type Blocker struct {
	Offset, Behind int64
	// State is a finished one while the record's outcome is being stored.
	State   State
	Delayed bool
	Count   int16 // of deliveries
}

// Deliveries visits all runs.
func (w *Window) Deliveries() Deliveries {
	d := Deliveries{Held: w.locked, Archiving: w.archiving, Blocked: w.blocked, Full: w.room() <= 0}
	if w.blocked > 0 {
		d.Blocker = w.blocker()
	}

	for i := range w.runs {
		r := &w.runs[i]
		if r.state.done() {
			continue
		}
		if r.state == Available && r.count > 0 {
			d.Released += r.size()
		}
		if r.count > 1 {
			d.Redelivered += r.size()
		}
		if r.count > d.Most {
			d.Most, d.MostAt = r.count, r.first
		}
	}
	return d
}

// blocker counts each blocked record for the first record of its key. If that one is blocked too, an
// unreadable key is the cause, and everything waits for the first record of all.
func (w *Window) blocker() Blocker {
	records := w.order.records
	firsts, behind := map[Key]int{}, make([]int64, len(records))
	for i, r := range records {
		if !r.blocked {
			firsts[r.key] = i
		} else if r.outcome == 0 && w.runs[w.find(r.offset)].state == Available {
			behind[firsts[r.key]]++
		}
	}

	most := slices.Max(behind)
	first := records[slices.Index(behind, most)]
	b := Blocker{Offset: first.offset, Behind: most, State: Archived}
	if first.outcome == 0 {
		r := &w.runs[w.find(first.offset)]
		b.State, b.Count = r.state, r.count
		b.Delayed = r.state == Available && !r.until.IsZero()
	}
	return b
}
