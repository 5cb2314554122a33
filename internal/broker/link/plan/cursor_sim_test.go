// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/seeds"
)

// written is a batch of the source. Its value is unique, so its checksum tells it from all others.
type written struct {
	view      batch.View
	committed int64 // when; 0: not yet
	compacted bool
}

// sourceLog is the log of a leader of the source.
type sourceLog struct {
	batches   []*written
	epochs    []meta.SourceEpoch
	start, hw int64
	leader    Leader
}

func (l *sourceLog) end() int64 {
	if len(l.batches) == 0 {
		return 0
	}
	return l.batches[len(l.batches)-1].view.NextOffset()
}

// successor returns the log of a new leader that has the first n batches.
func (l *sourceLog) successor(n int, epoch int32) *sourceLog {
	next := &sourceLog{batches: slices.Clone(l.batches[:n]), leader: Leader{Epoch: epoch}}
	next.hw = min(l.hw, next.end())
	next.start = min(l.start, next.hw)
	for _, e := range l.epochs {
		if e.First < next.end() && e.Epoch < epoch {
			next.epochs = append(next.epochs, e)
		}
	}
	next.epochs = append(next.epochs, meta.SourceEpoch{Epoch: epoch, First: next.end()})
	return next
}

func (l *sourceLog) epochEnd(epoch int32) Offset {
	for i, e := range slices.Backward(l.epochs) {
		switch {
		case e.Epoch > epoch:
		case i == len(l.epochs)-1:
			return Offset{Epoch: e.Epoch, Offset: l.end()}
		default:
			return Offset{Epoch: e.Epoch, Offset: l.epochs[i+1].First}
		}
	}
	return Offset{Epoch: epoch, Offset: l.epochs[0].First}
}

// mirrorLog is the log of a replica of the target.
type mirrorLog struct {
	batches    []batch.View
	start, end int64
	begun      int64 // when its oldest record was fetched
}

const simRetention = 60

// world is one partition with its source. Each step is an event of one side, or one exchange between them.
type world struct {
	t         *testing.T
	seed      uint64
	random    *rand.Rand
	now       int64
	compacted bool
	loses     bool // the source may lose committed records

	source, deposed *sourceLog
	lost            bool // it has
	values          int

	log, follower mirrorLog
	committed     int64
	epoch         int32
	stored        meta.ImportedPartition
	wentBack      bool // after an unclean election of the target
	cursor        *Cursor
	fetchesFrom   *sourceLog // nil: the cursor must begin
	stopped       string
}

func (w *world) fail(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("SEED=%d, step %d: %s", w.seed, w.now, fmt.Sprintf(format, args...))
}

func (w *world) produce() {
	b := batch.NewBuilder(batch.None)
	b.SetBaseOffset(w.source.end())
	b.SetLeaderEpoch(w.source.leader.Epoch)
	for range 1 + w.random.IntN(2) {
		w.values++
		b.Append(1, nil, fmt.Append(nil, w.values))
	}
	v, err := b.Bytes()
	if err != nil {
		w.t.Fatal(err)
	}
	w.source.batches = append(w.source.batches, &written{view: slices.Clone(v)})
}

func (w *world) commitSource() {
	w.source.hw = w.source.end()
	for _, b := range w.source.batches {
		if b.committed == 0 {
			b.committed = w.now
		}
	}
}

func (w *world) committedBatches() int {
	if i := slices.IndexFunc(w.source.batches, func(b *written) bool { return b.committed == 0 }); i >= 0 {
		return i
	}
	return len(w.source.batches)
}

func (w *world) sourceEvent() {
	s, safe := w.source, w.committedBatches()
	switch n := w.random.IntN(100); {
	case n < 50:
		w.produce()
	case n < 78:
		w.commitSource()
	case n < 84:
		// A leader that lacks uncommitted records is elected and deposed, and does not learn of it.
		w.deposed = s.successor(safe, s.leader.Epoch+1)
		w.source = s.successor(safe+w.random.IntN(len(s.batches)-safe+1), s.leader.Epoch+2)
	case n < 87 && w.loses && safe > 0:
		epoch := s.leader.Epoch + 1
		kept := safe - 1 - w.random.IntN(min(safe, 4))
		if !w.compacted && w.random.IntN(2) == 0 {
			epoch = s.batches[kept].view.LeaderEpoch() // It is restored from an old copy, and uses its epochs again.
			w.source = s.successor(kept, epoch)
			w.source.epochs = slices.DeleteFunc(slices.Clone(s.epochs), func(e meta.SourceEpoch) bool { return e.Epoch > epoch })
		} else {
			w.source = s.successor(kept, epoch)
		}
		w.lost, w.deposed = true, nil
	case n < 89 && s.hw > s.start:
		s.start += w.random.Int64N(s.hw - s.start + 1)
	case w.compacted:
		for _, b := range s.batches[:max(safe-1, 0)] {
			if w.now-b.committed > simRetention && w.random.IntN(3) == 0 {
				b.compacted = true
			}
		}
	}
}

func (w *world) targetEvent() {
	switch n := w.random.IntN(100); {
	case n < 70:
		w.follower = w.log.clone()
		if n < 55 {
			w.committed = w.log.end
		}
	case n < 90:
		// The former leader may be elected again before it has truncated its log.
		w.log, w.follower = w.follower, w.log
		if w.log.end < w.committed || w.log.start < w.follower.start {
			w.log = w.follower.clone()
		}
		w.newLeader()
	case n < 92 && len(w.log.batches) > 1:
		w.log.batches = w.log.batches[:1+w.random.IntN(len(w.log.batches)-1)]
		w.log.end = w.log.batches[len(w.log.batches)-1].NextOffset()
		w.follower, w.committed = w.log.clone(), min(w.committed, w.log.end)
		w.wentBack = true
		w.newLeader()
	case n == 99:
		w.fetchesFrom = nil // The link is down for long.
		for range 2 * simRetention {
			w.now++
			w.sourceEvent()
		}
	}
}

func (l *mirrorLog) clone() mirrorLog {
	c := *l
	c.batches = slices.Clone(l.batches)
	return c
}

func (w *world) newLeader() {
	w.epoch++
	w.cursor, w.fetchesFrom = &Cursor{}, nil
}

func (w *world) own() *Own {
	return &Own{
		Start: w.log.start, Committed: w.committed, End: w.log.end, LeaderEpoch: w.epoch, Stored: w.stored, Copied: true,
		Compacted: w.compacted, DeleteRetention: simRetention,
	}
}

func (w *world) exchange(faults bool) {
	own := w.own()
	w.cursor.Settle(w.committed, 0)
	if w.fetchesFrom == w.source {
		w.carryOut(w.cursor.Take(own, w.fetch(w.cursor.Offset(own), faults), w.now, w.now), faults)
		return
	}
	from := w.source
	if faults && w.deposed != nil && w.random.IntN(3) == 0 {
		from = w.deposed
	}
	if w.cursor.Accepts(own, from.leader) != "" {
		return
	}
	var last batch.View
	if n := len(w.log.batches); n > 0 {
		last = w.log.batches[n-1]
	}
	var epochEnd Offset
	if epoch := EpochToCheck(own, last); epoch >= 0 {
		epochEnd = from.epochEnd(epoch)
	}
	w.fetchesFrom = from
	w.carryOut(w.cursor.Begin(own, last, from.leader, from.start, epochEnd), faults)
}

func (w *world) fetch(offset int64, faults bool) *Fetched {
	s := w.source
	if offset < s.start || offset > s.end() {
		return &Fetched{Err: kerr.OffsetOutOfRange}
	}
	f := &Fetched{Start: s.start, HighWatermark: s.hw}
	room := 1 + w.random.IntN(4)
	for _, b := range s.batches {
		if room == 0 || b.compacted || b.view.NextOffset() <= offset || b.view.NextOffset() > s.hw {
			continue
		}
		room--
		v := slices.Clone(b.view)
		switch n := w.random.IntN(40); {
		case !faults:
		case n == 0:
			v[len(v)-2] ^= 1
		case n == 1 && !w.compacted && v.BaseOffset() >= max(w.log.end, s.start) && v.NextOffset()+1 != s.hw && offset == w.log.end:
			v.SetBaseOffset(v.BaseOffset() + 1) // The checksum does not show this.
			faults = false                      // Two neighbours with the same damage would confirm each other.
		}
		f.Records = append(f.Records, v...)
	}
	return f
}

func (w *world) carryOut(step Step, faults bool) {
	w.stopped = step.Stop
	if step.Problem != "" {
		w.fetchesFrom = nil
	}
	if step.Stop != "" {
		return
	}
	if step.Note != nil {
		w.stored = *step.Note
	}
	if (faults && w.random.IntN(20) == 0) || (step.SkipTo > 0 && w.committed < w.log.end) {
		w.fetchesFrom = nil // The append fails.
		return
	}
	if step.SkipTo > 0 {
		if step.SkipTo > w.source.start || w.stored.MissedFrom > w.log.end || w.stored.MissedTo != step.SkipTo {
			w.fail("a skip from %d to %d is recorded as %+v, and the source starts at %d", w.log.end, step.SkipTo, w.stored, w.source.start)
		}
		w.log = mirrorLog{start: step.SkipTo, end: step.SkipTo}
		w.follower, w.committed = w.log, step.SkipTo
	}
	for _, v := range step.Batches {
		w.checkAppend(v)
		if len(w.log.batches) == 0 {
			w.log.begun = w.now
		}
		v.SetLeaderEpoch(w.epoch)
		w.log.batches, w.log.end = append(w.log.batches, v), v.NextOffset()
	}
}

func (w *world) inSource(v batch.View) bool {
	return slices.ContainsFunc(w.source.batches, func(b *written) bool {
		return b.view.BaseOffset() == v.BaseOffset() && b.view.CRC() == v.CRC() && b.committed > 0
	})
}

func (w *world) checkAppend(v batch.View) {
	if v.CheckCRC() != nil || !w.inSource(v) || v.BaseOffset() < w.log.end {
		w.fail("the batch at %d is not the source's, or overlaps the end %d", v.BaseOffset(), w.log.end)
	}
	if n := len(w.log.batches); n > 0 && w.log.end > w.source.start && !w.inSource(w.log.batches[n-1]) {
		w.fail("the batch at %d follows one that the source has lost", v.BaseOffset())
	}
	for _, b := range w.source.batches {
		switch {
		case b.view.BaseOffset() < w.log.end || b.view.BaseOffset() >= v.BaseOffset():
		case !b.compacted:
			w.fail("the batch at %d is left out", b.view.BaseOffset())
		case len(w.log.batches) > 0 && b.committed > w.log.begun && !w.wentBack:
			w.fail("the batch at %d is left out, which may have deleted a key that was copied", b.view.BaseOffset())
		}
	}
}

// TestSimCursor has clean and unclean elections on both sides, deposed leaders, restored copies, deletion, compaction
// and damage. A mirror never gets a wrong batch, stops only for a reason, and otherwise reaches the source's end.
func TestSimCursor(t *testing.T) {
	t.Parallel()
	outcomes := map[string]int{}
	for seed := range seeds.All(t, 1500, 1) {
		w := &world{t: t, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), compacted: seed%2 == 1, loses: seed%4 >= 2, cursor: &Cursor{}}
		w.source = &sourceLog{epochs: []meta.SourceEpoch{{}}}
		for w.now = 1; w.now < 300 && w.stopped == ""; w.now++ {
			switch n := w.random.IntN(10); {
			case n < 4:
				w.sourceEvent()
			case n < 6:
				w.targetEvent()
			default:
				w.exchange(true)
			}
		}
		w.commitSource()
		for i := 0; i < 500 && w.stopped == "" && w.log.end != w.source.hw; i++ {
			w.committed = w.log.end
			w.exchange(false)
		}
		late := w.compacted && w.now-w.cursor.CaughtUp(w.own()) > simRetention
		switch {
		case w.stopped != "" && !w.lost && !late:
			w.fail("the mirror stops without a reason: %s", w.stopped)
		case w.stopped == "" && !w.lost && w.log.end != w.source.hw:
			w.fail("the mirror stays at %d, and the source is at %d", w.log.end, w.source.hw)
		}
		outcomes[fmt.Sprint("lost ", w.lost, ", stopped ", w.stopped != "")]++
	}
	if len(outcomes) < 4 && !seeds.One() {
		t.Errorf("outcomes %v, want all four", outcomes)
	}
}
