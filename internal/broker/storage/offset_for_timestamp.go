// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"math"
	"slices"

	"gregor/internal/broker/storage/segment"
	"gregor/internal/broker/storage/timecheck"
	"gregor/internal/protocol/batch"
)

// OffsetForTimestamp finds the first record at or after ts.
func (l *Log) OffsetForTimestamp(ts int64) (TimestampOffset, bool, error) {
	if err := l.ensureOpen(); err != nil {
		return TimestampOffset{}, false, err
	}
	defer l.times.save()
	for _, s := range *l.segs.Load() {
		if t, ok, err := l.searchSegment(s, ts); ok || err != nil {
			return t, ok, err
		}
	}
	return TimestampOffset{}, false, nil
}

// searchSegment searches by the index and the headers, and then looks for an earlier record that a wrong header hides.
func (l *Log) searchSegment(s *segment.Segment, ts int64) (t TimestampOffset, ok bool, err error) {
	r := l.times.liveRange(s)
	fits := func(x TimestampOffset) bool { return x.Timestamp >= ts && r.First <= x.Offset && x.Offset < r.Next }
	if r.First < r.Next && s.MaxTime().Timestamp >= ts {
		from, err := s.FirstAtTime(ts)
		if err != nil {
			return t, false, l.readError(err)
		}
		t, ok, err = l.findRecord(s, max(from, r.First), r.Next, func(v batch.View) bool { return v.MaxTimestamp() >= ts }, fits)
		if err != nil {
			return t, false, err
		}
	}
	if ok {
		r.Next = t.Offset
	}

	if err := l.times.check(s, r, math.MaxInt64); err != nil {
		return t, false, err
	}
	for _, m := range l.times.misstated(r) {
		if m.MaxTimestamp < ts {
			continue
		}
		hidden, found, err := l.findRecord(s, m.First, min(m.Next, r.Next), batch.View.MayMisstateTime, fits)
		if err != nil {
			return t, false, err
		}
		if found {
			t, ok = hidden, true
			r.Next = hidden.Offset
		}
	}
	return t, ok, nil
}

// MaxTimestamp finds the first record with the largest timestamp.
func (l *Log) MaxTimestamp() (TimestampOffset, bool, error) {
	if err := l.ensureOpen(); err != nil {
		return TimestampOffset{}, false, err
	}
	largest := batch.NoTimestamp
	for _, s := range slices.Backward(*l.segs.Load()) {
		var err error
		if largest, err = l.raiseToLargest(s, largest); err != nil {
			return TimestampOffset{}, false, err
		}
	}
	if largest < 0 {
		return TimestampOffset{}, false, nil
	}
	return l.OffsetForTimestamp(largest)
}

// raiseToLargest returns the largest timestamp of a segment's records, and at least the given one.
func (l *Log) raiseToLargest(s *segment.Segment, largest int64) (int64, error) {
	r := l.times.liveRange(s)
	if err := l.times.check(s, r, math.MaxInt64); err != nil {
		return 0, err
	}
	// read raises largest by the records of those batches that may exceed it.
	read := func(from, upTo int64, may func(batch.View) bool) error {
		_, _, err := l.findRecord(s, max(from, r.First), upTo, may, func(x TimestampOffset) bool {
			if x.Offset >= r.First {
				largest = max(largest, x.Timestamp)
			}
			return false
		})
		return err
	}

	for _, m := range slices.Backward(l.times.misstated(r)) {
		if m.MaxTimestamp <= largest {
			continue
		}
		if err := read(m.First, m.Next, batch.View.MayMisstateTime); err != nil {
			return 0, err
		}
	}

	// The batch that the index names settles it, unless its header is wrong or its newest record is deleted.
	indexed := s.MaxTime()
	for _, part := range []timecheck.Range{offsetRange(indexed.Offset, indexed.Offset+1), r} {
		if indexed.Timestamp <= largest {
			break
		}
		if err := read(part.First, part.Next, func(v batch.View) bool { return v.MaxTimestamp() > largest }); err != nil {
			return 0, err
		}
	}
	return largest, nil
}

var errFound = errors.New("found")

// findRecord looks for the first record that fits, in the batches of the offsets
// [from, next) that may hold one.
func (l *Log) findRecord(
	s *segment.Segment, from, next int64, may func(batch.View) bool, fits func(TimestampOffset) bool,
) (t TimestampOffset, ok bool, err error) {
	for from < next {
		at := int64(-1)
		err := s.Visit(from, next, func(_ int64, v batch.View) error {
			if !may(v) {
				return nil
			}
			at = v.LastOffset()
			return segment.ErrStop
		})
		if err != nil && !errors.Is(err, segment.ErrStop) {
			return t, false, l.readError(err)
		}
		// A damaged timestamp may have hidden the batch that is looked for.
		passed := at
		if at < 0 {
			passed = next
		}
		if err := s.Check(from, passed); err != nil {
			return t, false, l.readError(err)
		}
		if at < 0 {
			return t, false, nil
		}
		v, err := l.readBatch(s, at)
		if err != nil {
			return t, false, err
		}
		if t, ok, err = FindRecord(v, fits); ok || err != nil {
			return t, ok, err
		}
		from = at + 1
	}
	return t, false, nil
}

// readBatch reads the batch that holds offset, checked.
func (l *Log) readBatch(s *segment.Segment, offset int64) (batch.View, error) {
	h, err := s.File()
	if err != nil {
		return nil, l.readError(err)
	}
	defer h.Release()
	r, err := s.Find(h, offset, offset+1, 1, true, segment.TrustNothing)
	if err != nil {
		return nil, l.readError(err)
	}
	if r.N == 0 { // the batch ends above offset+1
		if r, err = s.Find(h, offset, 1<<62, 1, true, segment.TrustNothing); err != nil {
			return nil, l.readError(err)
		}
	}
	b := make([]byte, r.N)
	if _, err := h.ReadAt(b, r.Pos); err != nil {
		return nil, l.readError(err)
	}
	return b, nil
}

// FindRecord finds the first record of v that fits.
func FindRecord(v batch.View, fits func(TimestampOffset) bool) (t TimestampOffset, ok bool, err error) {
	err = v.EachInTurn(func(r batch.Record) error {
		x := TimestampOffset{Offset: v.BaseOffset() + int64(r.OffsetDelta),
			Timestamp: v.BaseTimestamp() + r.TimestampDelta, LeaderEpoch: v.LeaderEpoch()}
		if v.Attributes().LogAppendTime() {
			x.Timestamp = v.MaxTimestamp()
		}
		if fits(x) {
			t, ok = x, true
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		err = nil
	}
	return t, ok, err
}
