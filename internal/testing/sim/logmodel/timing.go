// SPDX-License-Identifier: Apache-2.0

package logmodel

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/protocol/batch"
)

// Timing says when a fetch was answered. Its times count from the moment at which the request was sent.
type Timing struct {
	// MinBytes is the request's minimum, or the lowest limit of the whole response if that is less.
	MinBytes      int
	MaxWait, Took time.Duration
	// Slack is the longest that an answer may take once it is due.
	Slack time.Duration
	// MayBeEarly is set if the broker may have a reason to answer that the model does not see.
	MayBeEarly bool
	// Samples were taken while the fetch waited.
	Samples []Sample
}

// Sample has the bytes that were readable at one time from the offsets of a fetch, by the names of its parts.
type Sample struct {
	At    time.Duration
	Bytes map[string]int
}

// markerBytes is more than a marker has. A broker may count one although the reader cannot see it yet.
const markerBytes = 100

// checkTiming requires that a fetch has waited as long as it could gain by that, and no longer.
func (f *Fetch) checkTiming() error {
	t := f.Timing
	switch {
	case t == nil || slices.ContainsFunc(f.Parts, func(p Part) bool { return len(p.Logs) != 1 }):
		return nil
	case t.Took > t.MaxWait+t.Slack:
		return fmt.Errorf("%w: after %v, although it may wait only %v", ErrLate, t.Took, t.MaxWait)
	case t.Took > t.Slack && f.wasFullAtOnce():
		return fmt.Errorf("%w: after %v, although it leaves records behind that were there from the start", ErrLate, t.Took)
	case t.Took < t.MaxWait && !t.MayBeEarly && f.couldHaveGrown():
		return fmt.Errorf("%w: after %v of %v, with %d of %d bytes", ErrEarly, t.Took, t.MaxWait, f.bytes(), t.MinBytes)
	}

	for _, s := range t.Samples {
		if t.Took > s.At+t.Slack && f.isEnough(s) {
			return fmt.Errorf("%w: after %v, although %v bytes were readable after %v, with a minimum of %d",
				ErrLate, t.Took, s.Bytes, s.At, t.MinBytes)
		}
	}
	return nil
}

// wasFullAtOnce tells whether the response has only records that were readable from the start, but not all of those.
func (f *Fetch) wasFullAtOnce() bool {
	leavesRecords := false
	for _, p := range f.Parts {
		if len(p.Batches) > 0 && p.next() > p.Known.Readable {
			return false
		}
		_, isLeft := p.Logs[0].firstRequired(p.next(), p.Known.Readable, false)
		leavesRecords = leavesRecords || (isLeft && p.Code == 0 && !p.Diverging)
	}
	return leavesRecords && f.bytes() > 0
}

// isEnough tells whether a sample has the minimum, or fills the limit of a partition.
func (f *Fetch) isEnough(s Sample) bool {
	total := 0
	for _, p := range f.Parts {
		if s.Bytes[p.Name] >= max(p.MaxBytes, 1) {
			return true
		}
		total += s.Bytes[p.Name]
	}
	return total >= f.Timing.MinBytes
}

// couldHaveGrown tells whether the response lacks the minimum, and shows no other reason for an answer.
func (f *Fetch) couldHaveGrown() bool {
	total := f.bytes()
	for _, p := range f.Parts {
		l, bound := p.Logs[0], p.HighWatermark
		if f.Committed {
			bound = p.Stable
		}

		isFull := len(p.Batches)+markerBytes >= p.MaxBytes || p.next() < bound
		// The broker has counted bytes that compaction has removed since, or that lie below the reader's offset.
		mayLackBytes := p.Offset < l.compactedBelow || p.Offset > p.Known.Readable
		if p.Code != 0 || p.Diverging || l.wasTiered || mayLackBytes || (isFull && total > 0) {
			return false
		}
	}
	return len(f.Parts) > 0 && (total+markerBytes < f.Timing.MinBytes || (total == 0 && f.Timing.MinBytes > 0))
}

// next returns the offset at which the reader goes on.
func (p *Part) next() int64 {
	next := p.Offset
	for rest := p.Batches; len(rest) > 0; {
		v, after, err := batch.Next(rest)
		if err != nil {
			break // The check of the batches reports it.
		}
		next, rest = v.NextOffset(), after
	}
	return next
}
