// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"

	"gregor/internal/broker/storage/missing"
	"gregor/internal/broker/storage/segment"
)

// Two persisted ranges let a repair of holes continue after a restart.
const (
	// damagedName covers the holes under repair. Without the file, a restart would forget the damage until a reader or the
	// scrubber finds it again.
	damagedName = "gregor-damaged"
	// filledHolesName covers repaired batches that the state of producers and transactions does not reflect yet.
	filledHolesName = "gregor-holes-filled"
)

// NoteHoles stores the result of Holes for RecallDamage. Only one goroutine calls it.
func (l *Log) NoteHoles(holes []Hole) error {
	l.repairs.unscannedOffsets() // The first call copies the stored range, so it must precede any change of that range.
	noted := l.repairs.noted
	if len(holes) == 0 {
		noted.forget(noted.get())
		l.UnknownEpochFrom() // It removes its file, which would block a handover, once its hole is gone.
		return nil
	}
	return noted.update(func(missing.Range) missing.Range { return missing.Between(holes[0].First, holes[len(holes)-1].Next) })
}

// RecallDamage reports whether the log had holes before it was opened. If so, the next call of
// Holes reads the segments with those holes again.
func (l *Log) RecallDamage() bool {
	noted := l.repairs.noted.get()
	if noted.IsEmpty() {
		return l.AwaitsReplay()
	}
	if err := l.ensureOpen(); err != nil {
		return true
	}

	segments := *l.segs.Load()
	for i, s := range segments {
		if s.Base() < noted.Next && (i == len(segments)-1 || segments[i+1].Base() > noted.First) {
			l.repairs.damage.add(damagedPlace{path: s.Path(segment.LogSuffix), pos: -1})
		}
	}
	l.repairs.isRecalled.Store(true)
	return true
}

// RangesUnderRepair returns the offsets of the holes that a recovery or a repair has noted, also before a restart. It is
// quick if there are none.
func (l *Log) RangesUnderRepair() (ranges []missing.Range, _ error) {
	if err := l.ensureOpen(); err != nil || l.repairs.noted.get().IsEmpty() { // Opening the log may reveal a hole.
		return nil, err
	}
	if !l.repairs.isRecalled.Load() {
		l.RecallDamage()
	}

	holes, err := l.Holes()
	for _, h := range holes {
		ranges = append(ranges, missing.Between(h.First, h.Next))
	}
	return ranges, err
}

// unscannedOffsets covers the batches that a recovery may have missed when it built the state of producers and
// transactions. These are the holes that this process has recovered or inherited. Damage that occurs later leaves the state right.
func (p *repairs) unscannedOffsets() missing.Range {
	p.unscanned.CompareAndSwap(nil, new(p.noted.get()))
	return *p.unscanned.Load()
}

// noteUnscanned is called by the recovery for each hole, before any state is stored that lacks the hole's batches.
func (p *repairs) noteUnscanned(hole missing.Range) {
	if hole.IsEmpty() {
		return
	}
	p.unscanned.Store(new(p.unscannedOffsets().With(hole)))
	_ = p.log.withReserve(true, func() error { return cover(p.noted, hole) }) // Each attempt to repair writes the note again.
}

// noteUnscannedIn notes the holes that the replay of the producers has stepped over in sealed segments.
func (p *repairs) noteUnscannedIn(segs []*segment.Segment) {
	for _, s := range segs {
		for _, hole := range s.Holes() {
			p.noteUnscanned(missing.Between(hole.First, hole.Next))
		}
	}
}

// noteUnreplayed must be called before the batches of the holes enter the log. It notes the holes that a recovery may have passed over.
func (p *repairs) noteUnreplayed(filled []Hole) error {
	recovery := p.log.Recovery()
	var unreplayed missing.Range
	for _, h := range filled {
		r := missing.Between(h.First, h.Next)
		isRecovered := recovery.End > 0 && h.Next > recovery.From
		if isRecovered || r.Overlaps(p.unscannedOffsets()) {
			unreplayed = unreplayed.With(r)
		}
	}
	if unreplayed.IsEmpty() {
		return nil
	}
	return p.unreplayed.update(func(old missing.Range) missing.Range { return old.With(unreplayed) })
}

// AwaitsReplay reports whether the log has repaired batches that its transaction indexes do not reflect yet. Aborted
// records would pass for committed ones until FinishRepair has succeeded.
func (l *Log) AwaitsReplay() bool { return !l.Unreplayed().IsEmpty() }

// Unreplayed covers the repaired batches that the transaction indexes do not reflect yet.
func (l *Log) Unreplayed() missing.Range { return l.repairs.unreplayed.get() }

// FinishRepair rebuilds the state of producers and transactions if AwaitsReplay is true, unless the log still has a hole. Repair
// calls it, so only a failure or a restart makes another call necessary. Repair must not run meanwhile.
func (l *Log) FinishRepair() error {
	unreplayed := l.repairs.unreplayed.get()
	if unreplayed.IsEmpty() {
		return nil
	}
	err := l.replayTransactions(unreplayed.First)
	if errors.As(err, new(*CorruptError)) {
		return nil // The damage is reported, and its repair calls FinishRepair again.
	}
	if err != nil {
		return err
	}
	l.repairs.unreplayed.forget(unreplayed)
	return nil
}
