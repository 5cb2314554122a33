// SPDX-License-Identifier: Apache-2.0

package inflight

// Cause is why a delivery failed, or a record was given up.
type Cause uint8

const (
	Unknown Cause = iota // it was before the window was loaded
	Rejected
	Released
	TimedOut
	Disconnected
	Expired
)

func (c Cause) String() string {
	return [...]string{"", "rejected", "released", "timeout", "disconnected", "expired"}[c]
}

// History is what is known about the deliveries of a record. It is not stored; zero values are unknown.
type History struct {
	Cause                       Cause
	Holder                      *Holder // the present or last one
	FirstDelivery, LastDelivery int64   // milliseconds since 1970
}

// Letter is a range of records that need dead letters.
type Letter struct {
	First, Last int64
	Count       int16
	History
}

// giveUp ends the deliveries of records that nobody has accepted.
func (w *Window) giveUp(r *run, why Cause) {
	if !w.Rules.DeadLetters {
		w.events.Discarded += r.size()
		w.set(r, Archived)
		return
	}
	w.set(r, Archiving)
	r.Cause = why
}

// HasLetters tells whether Letters returns any.
func (w *Window) HasLetters() bool { return w.letters }

// Letters returns the dead letters to write, ascending.
func (w *Window) Letters() []Letter {
	var out []Letter
	for i := range w.runs {
		if r := &w.runs[i]; r.state == Archiving && r.write == 0 {
			out = append(out, Letter{First: r.first, Last: r.last, Count: r.count, History: r.History})
		}
	}
	return out
}

// LettersDone archives the records of letters up to the offset last, and returns their number.
func (w *Window) LettersDone(letters []Letter, last int64) int64 {
	before := w.archiving
	for _, l := range letters {
		if l.First <= last {
			w.archive(l.First, min(l.Last, last), Archiving)
		}
	}
	w.settle()
	return before - w.archiving
}
