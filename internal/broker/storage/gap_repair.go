// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"sync/atomic"

	"gregor/internal/broker/storage/missing"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
)

// The files of a GapRepair.
const (
	openGapsName   = "gregor-gaps-open"
	sharedGapsName = "gregor-gaps-shared"
	filledGapsName = "gregor-gaps-filled"
)

// GapRepair fills the gaps of one log with the batches of other replicas, and remembers its
// progress across restarts. A repair only adds batches: it replaces a segment with a synced copy
// that contains all records of that segment.
//
// The order of calls is: Note a gap, Fill from that gap to the end of the log, and Finish. One
// goroutine calls Fill and Finish, and Log.Repair must not run meanwhile. The other methods may be
// called at any time.
type GapRepair struct {
	log *Log
	// open covers the gaps from their discovery until Finish.
	open *persistedRange
	// shared covers the gaps that no replica could fill.
	shared *sharedGaps
	// isRecalled is set once Log.Gaps has the shared gaps of earlier repairs.
	isRecalled atomic.Bool
	// filled covers the batches that were added since the last Finish. The state of producers and
	// transactions does not reflect those batches yet.
	filled *persistedRange
}

// NewGapRepair returns the repair of a log. A log must have only one GapRepair. The files are read
// at their first use.
func NewGapRepair(l *Log) *GapRepair {
	return &GapRepair{
		log:    l,
		open:   newPersistedRange(l, openGapsName),
		shared: &sharedGaps{log: l, changing: newIOLock()},
		filled: newPersistedRange(l, filledGapsName),
	}
}

// Log returns the log that is repaired.
func (g *GapRepair) Log() *Log { return g.log }

// Open returns the offsets within which gaps are under repair; ok is false if there are none.
func (g *GapRepair) Open() (_ missing.Range, ok bool) {
	s := g.open.get()
	return s, !s.IsEmpty()
}

// Filled tells whether batches were added that the transaction indexes do not reflect yet.
func (g *GapRepair) Filled() bool { return !g.filled.get().IsEmpty() }

// Shared tells whether all replicas were found to lack the offsets of a gap.
func (g *GapRepair) Shared(gap missing.Range) bool { return g.shared.get().Covers(gap) }

// RecallShared adds the first shared gap of each segment to Log.Gaps. A replica that has copied a gap has it within a segment,
// where otherwise only the scrubber would find it again. Only the first call reads.
func (g *GapRepair) RecallShared() {
	if g.isRecalled.Load() {
		return
	}
	if shared := g.shared.get(); len(shared) > 0 {
		g.log.repairs.publishGaps(shared...)
	}
	g.isRecalled.Store(true)
}

// Note adds a gap to the range that Open returns. If the file cannot be written, the gap still
// counts as open until the log is closed.
func (g *GapRepair) Note(gap missing.Range) error {
	return cover(g.open, gap)
}

// Inherit continues the repair of the log that this one was copied from.
func (g *GapRepair) Inherit(from *GapRepair) error {
	return errors.Join(cover(g.open, from.open.get()), cover(g.filled, from.filled.get()), g.shared.add(from.shared.get()...))
}

// cover widens a persisted range to cover s. It writes nothing if the range covers s already.
func cover(n *persistedRange, s missing.Range) error {
	if old := n.get(); s.IsEmpty() || old.Covers(s) {
		return nil
	}
	return n.extend(s)
}

// Gap is a range [First, Next) of offsets that no batch of a log has.
type Gap struct {
	First, Next int64
	// LowestBase is the lowest base offset that a batch for the gap may have. It is below First if
	// the log starts within the gap.
	LowestBase int64
	// NextEpoch is the leader epoch of the first batch after the gap, or -1 if there is none.
	NextEpoch int32
}

// FillGap provides the batches that other replicas have in a gap. It calls add for each batch in
// order, and returns any error of add. add copies the batch. settled is false if another replica
// may still have more batches.
type FillGap func(gap Gap, add func(batch.View) error) (settled bool, err error)

// Filling is the outcome of one Fill.
type Filling struct {
	// Next is the offset at which the next Fill continues. The gaps below Next are filled or
	// shared.
	Next int64
	// Added is the number of offsets that were added to the log.
	Added int64
	// Waits is set if the gap at Next needs the answer of another replica.
	Waits bool
}

// Fill fills the gaps of one segment, beginning at an offset. It returns a *CorruptError while the
// segment is damaged, and ErrNotFound if the segment has changed meanwhile.
func (g *GapRepair) Fill(from int64, fill FillGap) (Filling, error) {
	l := g.log
	if err := l.ensureOpen(); err != nil {
		return Filling{}, err
	}
	from = max(from, l.Start())
	copied, err := g.beginFilledCopy(from)
	if err != nil {
		return Filling{}, err
	}
	defer copied.close()

	search := gapFilling{repair: g, copied: copied, fill: fill, Filling: Filling{Next: from}}
	if err := search.run(); err != nil && !errors.Is(err, errFillingPauses) {
		return Filling{}, err
	}
	if !copied.added.IsEmpty() {
		if err := cover(g.filled, copied.added); err != nil {
			return Filling{}, l.ioError(err)
		}
		if err := copied.replace(); err != nil {
			return Filling{}, err
		}
		l.repairs.dropFilledGaps()
	}
	if search.shared.IsEmpty() {
		return search.Filling, nil
	}
	err = g.shared.add(search.shared)
	l.repairs.publishGaps(search.shared)
	return search.Filling, l.ioError(err)
}

// Finish ends the repair. The argument is an earlier result of Open. If another gap has been noted
// since, the repair stays open.
func (g *GapRepair) Finish(open missing.Range) error {
	if filled := g.filled.get(); !filled.IsEmpty() {
		if err := g.log.replayTransactions(filled.First); err != nil {
			return err
		}
		g.filled.forget(filled)
	}

	g.open.forget(open)
	g.log.changed()
	return nil
}

// errFillingPauses ends a Fill early. The batches that the Fill has added so far are kept.
var errFillingPauses = errors.New("storage: the filling of gaps pauses")

// gapFilling is one call of Fill.
type gapFilling struct {
	Filling
	repair *GapRepair
	copied *filledCopy
	fill   FillGap
	shared missing.Range
}

// run visits the gaps of the segment, including a gap between its last batch and the next segment.
func (f *gapFilling) run() error {
	s, end := f.copied.from, f.copied.next
	last := s.Base() // the end of the batch before
	var failed error
	err := s.Visit(max(s.Base(), f.copied.start), end, func(pos int64, v batch.View) error {
		gap := Gap{LowestBase: last, Next: v.BaseOffset(), NextEpoch: v.LeaderEpoch()}
		last = v.NextOffset()
		failed = f.fillAt(pos, gap)
		return failed
	})
	if failed != nil {
		return failed
	}
	if err != nil {
		return f.copied.readError(err)
	}

	if last < end {
		gap := Gap{LowestBase: last, Next: end, NextEpoch: f.repair.epochOfBatchFrom(end)}
		if err := f.fillAt(f.copied.size, gap); err != nil {
			return err
		}
	}
	f.Next = end
	return f.copied.checkUndamaged()
}

// fillAt fills the gap before the batch at a byte position of the segment.
func (f *gapFilling) fillAt(pos int64, gap Gap) error {
	gap.First = max(gap.LowestBase, f.Next)
	if gap.First >= gap.Next || f.repair.log.IsCompactedGap(missing.Between(gap.First, gap.Next)) {
		return nil
	}
	if err := f.copied.checkUndamaged(); err != nil { // Visit steps over damage, which is no gap.
		return err
	}

	f.Next = gap.First
	lowest, unfilled := gap.LowestBase, gap.Next-gap.First
	settled, err := f.fill(gap, func(v batch.View) error {
		if v.BaseOffset() < lowest || v.NextOffset() > gap.Next {
			return fmt.Errorf("%w: offsets %d to %d do not fit between %d and %d", ErrInvalidBatch, v.BaseOffset(), v.LastOffset(), lowest, gap.Next)
		}
		if err := f.add(pos, gap, v); err != nil {
			return err
		}
		unfilled -= v.NextOffset() - max(v.BaseOffset(), gap.First)
		lowest = v.NextOffset()
		return nil
	})
	if settled && err == nil {
		if unfilled > 0 {
			f.shared = f.shared.With(missing.Between(gap.First, gap.Next))
		}
		f.Next = gap.Next
		return nil
	}

	if err := f.repair.Note(missing.Between(gap.First, gap.Next)); err != nil {
		return f.repair.log.ioError(err)
	}
	if err == nil {
		f.Waits = true
		return errFillingPauses
	}
	return err
}

func (f *gapFilling) add(pos int64, gap Gap, v batch.View) error {
	if f.copied.isFull() {
		return errFillingPauses
	}
	if err := f.repair.Note(missing.Between(gap.First, gap.Next)); err != nil {
		return f.repair.log.ioError(err)
	}
	if err := f.copied.insert(pos, v); err != nil {
		return err
	}

	if v.BaseOffset() > f.Next {
		f.shared = f.shared.With(missing.Between(f.Next, v.BaseOffset()))
	}
	f.Next = v.NextOffset()
	f.Added += v.NextOffset() - v.BaseOffset()
	return nil
}

// epochOfBatchFrom returns the leader epoch of the first batch at or above an offset, or -1 if none can be read.
func (g *GapRepair) epochOfBatchFrom(offset int64) int32 {
	epoch := int32(-1)
	_ = g.log.visit(offset, g.log.End(), func(v batch.View) error {
		epoch = v.LeaderEpoch()
		return segment.ErrStop
	})
	return epoch
}
