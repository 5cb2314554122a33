// SPDX-License-Identifier: Apache-2.0

package operator

import (
	"slices"

	"gregor/streams/internal/cache"
)

// Sliding windows (KIP-450): a record at t has a left window, which ends at t,
// and a right window, which starts at t+1 and exists once a record lies in it.
// Records before the first full window share the left window that starts at 0.
// The time of an entry is that of its newest record. Windows are updated in the
// order of KStreamSlidingWindowAggregate.

// slide is the work on one record.
type slide struct {
	*Aggregation
	closeTime int64
	near      []window // those that start in [t-2*size, t+1]
	previous  int64    // the time of the record before, or -1

	// rightTime is the time of the record's right window if that has to be created, and else -1. Its content is in other.
	rightTime int64
}

func (a *Aggregation) addSliding(closeTime int64) (late bool) {
	at, size := a.stamp.Time, a.Windows.Size
	if at+size < closeTime {
		return true
	}
	s := slide{Aggregation: a, closeTime: closeTime, near: a.windows(at-2*size, at+1), previous: -1, rightTime: -1}
	if exists := s.exists(at + 1); exists {
		s.near = s.near[:len(s.near)-1]
	} else if n := len(s.near); n > 0 && s.near[n-1].Time > at {
		a.Cache.Value(s.near[n-1].Entry, a.other)
		s.rightTime = s.near[n-1].Time
	}
	if at < size {
		s.addEarly()
	} else {
		s.add()
	}
	return false
}

func (s *slide) add() {
	at := s.stamp.Time
	leftStart := at - s.Windows.Size
	var before *cache.Entry // It is the last window that ends before the record.
	for _, w := range slices.Backward(s.near) {
		newest := w.Time
		if w.start < leftStart {
			before, s.previous = w.Entry, newest
			break
		}
		s.updateIfOpen(w.start)
		if w.start == leftStart {
			if newest == at {
				return
			} // A record with the same time has created all windows.
			s.previous = newest
		}
	}
	if s.previous+1 >= leftStart {
		s.createPreviousRight()
	}
	if s.previous < leftStart {
		before = nil
	}
	if !s.exists(leftStart) {
		s.create(leftStart, before)
	}
	s.createRight()
}

func (s *slide) addEarly() {
	for _, w := range s.near {
		if w.start > 0 {
			s.updateIfOpen(w.start)
		} else if w.Time < s.stamp.Time {
			s.previous = w.Time
		}
	}
	s.createRight()
	s.createPreviousRight()
	s.updateIfOpen(0)
}

func (s *slide) exists(start int64) bool {
	return slices.ContainsFunc(s.near, func(w window) bool { return w.start == start })
}

func (s *slide) isOpen(start int64) bool { return start+s.Windows.Size >= s.closeTime }

func (s *slide) updateIfOpen(start int64) {
	if s.isOpen(start) {
		s.update(s.windowKey(start))
	}
}

// create makes a window of the record and the content of base, which may be nil.
func (s *slide) create(start int64, base *cache.Entry) {
	if !s.isOpen(start) {
		return
	}
	s.try(func() {
		s.Cache.Type().Clear(s.work)
		if base != nil {
			s.Cache.Value(base, s.work)
		}
		key := s.windowKey(start)
		s.save(key, s.Cache.Entry(key), s.Fold(s.work, base != nil), s.stamp.Time)
	})
}

func (s *slide) createPreviousRight() {
	if s.previous >= 0 && !s.exists(s.previous+1) {
		s.create(s.previous+1, nil)
	}
}

func (s *slide) createRight() {
	if s.rightTime < 0 {
		return
	}
	s.Cache.Type().Copy(s.work, s.other)
	key := s.windowKey(s.stamp.Time + 1)
	s.try(func() { s.save(key, s.Cache.Entry(key), Updated, s.rightTime) })
}
