// SPDX-License-Identifier: Apache-2.0

// Package operator holds the algorithms of the operators that depend on time:
// windowed aggregations, windowed joins and buffers. Keys are bytes, times are
// Unix milliseconds, and each value belongs to one task. Class names in
// comments are those of org.apache.kafka.streams.kstream.internals in Kafka 4.4.
package operator

import (
	"hash/crc32"
	"time"

	"gregor/streams/internal/cache"
	"gregor/streams/internal/format"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/serde"
	"gregor/streams/internal/store"
	"gregor/streams/internal/task"
)

// WindowKind is a way to assign records to windows.
type WindowKind int

// The kinds of windows.
const (
	NoWindows WindowKind = iota
	Hopping
	Sliding
	Sessions
)

// Windows defines the windows of an aggregation.
type Windows struct {
	Kind           WindowKind
	Size           int64 // of sessions, the gap
	Advance, Grace int64
	OnClose        bool
	Zone           *time.Location // With it, hopping windows are calendar days, and Size is that of most of them.
}

// Equal reports whether both define the same windows.
func (w Windows) Equal(other Windows) bool {
	sameShape := w.Shape() == other.Shape()
	w.Zone = other.Zone
	return sameShape && w == other
}

// Shape returns what the keys of the store mean.
func (w Windows) Shape() plan.Shape {
	switch {
	case w.Zone != nil:
		return plan.Shape{Kind: plan.Days, Size: int64(crc32.ChecksumIEEE([]byte(w.Zone.String())))}
	case w.Kind == Hopping:
		return plan.Shape{Kind: plan.TimeWindows, Size: w.Size}
	case w.Kind == Sliding:
		return plan.Shape{Kind: plan.SlidingWindows, Size: w.Size}
	case w.Kind == Sessions:
		return plan.Shape{Kind: plan.Sessions}
	}
	return plan.Shape{}
}

// Layout returns the layout of the store, with the least retention.
func (w Windows) Layout() store.Layout {
	switch w.Kind {
	case Hopping:
		layout := store.Layout{Kind: store.Window, Retention: w.Size + w.Grace}
		if w.Zone != nil {
			layout.Slack = w.Size // A change of the clocks makes a day longer.
		}
		return layout
	case Sliding:
		return store.Layout{Kind: store.Window, Retention: 2*w.Size + w.Grace}
	case Sessions:
		return store.Layout{Kind: store.Session, Retention: w.Size + w.Grace}
	}
	return store.Layout{}
}

// Reach returns how far beyond the least retention a record that is not late may find a window to build on.
// Java's store hides such windows, but its cache, which is on by default, finds them until it evicts them.
func (w Windows) Reach() int64 {
	// A late record also counts if it extends an open session, however early it is. That has no bound but this one.
	const leastForSessions = 60_000
	switch {
	case w.OnClose: // Java has no cache here.
		return 0
	case w.Kind == Sessions:
		return max(w.Size, leastForSessions)
	}
	return w.Size
}

// Delay returns how long after its end a window closes.
func (w Windows) Delay() int64 {
	if w.Kind == Sessions {
		return w.Size + w.Grace
	}
	return w.Grace
}

// Lifetime returns how long after the time of its last record a window has closed at the latest.
func (w Windows) Lifetime() int64 { return w.Size + w.Layout().Slack + w.Grace + 1 }

// Outcome is the result of folding a record into an aggregate.
type Outcome int

// The outcomes.
const (
	Unchanged Outcome = iota
	Updated
	Deleted
)

// Aggregation folds the records of one input into a store.
type Aggregation struct {
	Task       *task.Task
	Node       *plan.Node
	Cache      *cache.Cache
	Windows    Windows
	StreamTime *int64  // only with windows
	Closer     *Closer // only with Windows.OnClose
	// Fold adds the record in progress. present is false if the aggregate is new.
	Fold func(aggregate serde.Ref, present bool) Outcome
	// Merge adds a session to an earlier one.
	Merge func(into, from serde.Ref)
	// Isolated says that an aggregate cannot share memory with a record.
	Isolated bool

	key     []byte
	stamp   cache.Stamp
	failed  bool
	scratch []byte
	day     Day // of the last record

	// work is the aggregate that Fold and Merge change.
	work serde.Ref
	// other is a session that is merged, or the content of a sliding window that is yet to be created.
	other serde.Ref
}

// NewAggregation returns an aggregation into c. The caller sets the other exported fields.
func NewAggregation(t *task.Task, n *plan.Node, c *cache.Cache, w Windows) *Aggregation {
	return &Aggregation{Task: t, Node: n, Cache: c, Windows: w, work: c.Type().Variable(t), other: c.Type().Variable(t)}
}

// Add aggregates the record in progress, and reports whether it was too late for every window.
func (a *Aggregation) Add(key []byte, s cache.Stamp) (late bool) {
	a.Cache.State.AdmitTime(key, s.Time)
	a.key = key
	a.stamp = s
	a.failed = false
	if a.Windows.Kind == NoWindows {
		a.update(key)
		return false
	}
	*a.StreamTime = max(*a.StreamTime, s.Time)
	closeTime := *a.StreamTime - a.Windows.Delay()
	switch a.Windows.Kind {
	case Hopping:
		late = a.addHopping(closeTime)
	case Sliding:
		late = a.addSliding(closeTime)
	default:
		late = a.addSession(closeTime)
	}
	a.Advance(s)
	return late
}

// Advance moves the stream time of windows without aggregating.
func (a *Aggregation) Advance(s cache.Stamp) {
	*a.StreamTime = max(*a.StreamTime, s.Time)
	if a.Closer != nil {
		a.Closer.close(*a.StreamTime-a.Windows.Delay(), s)
	}
}

// addHopping follows KStreamWindowAggregate.
func (a *Aggregation) addHopping(closeTime int64) (late bool) {
	w, at := a.Windows, a.stamp.Time
	if w.Zone != nil {
		return a.addToDay(closeTime)
	}
	late = true
	for start := max(0, at-w.Size+w.Advance) / w.Advance * w.Advance; start <= at; start += w.Advance {
		if start+w.Size > closeTime {
			a.update(a.windowKey(start))
			late = false
		}
	}
	return late
}

func (a *Aggregation) addToDay(closeTime int64) (late bool) {
	a.day.MoveTo(a.stamp.Time, a.Windows.Zone)
	if a.day.End <= closeTime {
		return true
	}
	a.update(a.windowKey(a.day.Start))
	return false
}

func (a *Aggregation) windowKey(at int64) []byte {
	a.scratch = format.AppendInt64(append(a.scratch[:0], a.key...), at)
	return a.scratch
}

// try runs f unless the record has failed in an earlier window: it is reported once.
func (a *Aggregation) try(f func()) { a.failed = a.failed || !a.Task.Try(a.Node, f) }

func (a *Aggregation) update(key []byte) {
	e, at := a.Cache.Entry(key), a.stamp.Time
	if e.Present {
		at = max(at, e.Time)
	}
	a.try(func() {
		a.Cache.Take(e, a.work)
		a.save(key, e, a.Fold(a.work, e.Present), at)
	})
}

func (a *Aggregation) save(key []byte, e *cache.Entry, o Outcome, at int64) {
	if a.Closer != nil && o == Updated && !e.Present {
		a.Closer.add(key)
	}
	switch {
	case o == Unchanged:
	case o == Deleted:
		a.Cache.Delete(e, at, a.stamp)
	case a.Isolated:
		a.Cache.Adopt(e, a.work, at, a.stamp)
	default:
		a.Cache.Set(e, a.work, at, a.stamp)
	}
}

// window is a present entry of the record's key.
type window struct {
	*cache.Entry
	key   []byte
	start int64
}

func (a *Aggregation) windows(from, to int64) (found []window) {
	for _, stored := range a.Cache.Listed().Windows(a.key, from, to) {
		if e := a.Cache.Entry(stored.Key); e.Present {
			found = append(found, window{e, stored.Key, store.Start(stored.Key)})
		}
	}
	return found
}
