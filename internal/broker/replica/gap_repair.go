// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
)

// gapRepairs fills the gaps of a table's logs. Its goroutine runs from the broker's first
// registration until the table is closed. The logs take turns, one segment at a time. A repair goes
// from the first known gap to the end of the log, because the scrubber would take far longer to
// find the later gaps.
type gapRepairs struct {
	r    *repairs
	wake chan struct{} // capacity 1
	// connections belongs to the goroutine.
	connections map[int32]Source
	// resumed is set once the repairs that were open at the start are pending.
	resumed atomic.Bool

	mu      sync.Mutex // a leaf; guards the keys of pending
	pending map[*Partition]*gapTry
}

// gapTry is the progress of the repair of one partition. Only the goroutine of gapRepairs uses it.
type gapTry struct {
	at        time.Time // of the next attempt
	failures  int
	unhelpful unhelpfulSince
	// probed is set once the other replicas have been asked. The first step only asks, so that a
	// more complete replica can lead without waiting for the copies of other logs.
	probed bool
	added  int64 // offsets
	space  repairSpace
}

func newGapRepairs(r *repairs) *gapRepairs {
	return &gapRepairs{r: r, wake: make(chan struct{}, 1), connections: map[int32]Source{}, pending: map[*Partition]*gapTry{}}
}

func (g *gapRepairs) add(p *Partition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pending[p] == nil {
		g.pending[p] = &gapTry{unhelpful: unhelpfulSince{}}
		wait.Wake(g.wake)
	}
}

func (g *gapRepairs) partitions() []*Partition {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Collect(maps.Keys(g.pending))
}

func (g *gapRepairs) run(ctx context.Context) {
	defer func() {
		for _, s := range g.connections {
			s.Close()
		}
	}()
	g.watch(ctx)
	g.resumed.Store(true)

	for ctx.Err() == nil {
		p, try, wait := g.nextDue(time.Now())
		if p != nil {
			g.advance(ctx, p, try)
			continue
		}

		timer := time.NewTimer(wait)
		select {
		case <-g.wake:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// watch subscribes to the scrubbers. It also resumes the work on the damage, losses and gaps that
// were found before the start.
func (g *gapRepairs) watch(ctx context.Context) {
	t := g.r.t
	for _, d := range t.Dirs() {
		d.OnGap(func(log *storage.Log, gap missing.Range) {
			if p := t.ofLog(log); p != nil && p.log.Load() == log {
				p.noteGap(log, gap)
			}
		})
	}

	for _, p := range t.All() {
		log := p.log.Load()
		if log == nil || log.Start() == log.End() || log.Dir().Unresponsive() || ctx.Err() != nil {
			continue
		}
		if log.RecallDamage() {
			p.markDamaged()
		}
		_ = log.RecallLosses() // The log reports damage and failures of its disk by itself.
		p.gapRepair(log)
		for _, gap := range log.Gaps() {
			p.noteGap(log, gap)
		}
	}
}

// nextDue returns the partition whose turn it is. If no partition is due, it returns how long to
// wait.
func (g *gapRepairs) nextDue(now time.Time) (due *Partition, dueTry *gapTry, wait time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	wait = time.Hour
	for p, try := range g.pending {
		switch {
		case try.at.After(now):
			wait = min(wait, try.at.Sub(now))
		case due == nil || try.precedes(dueTry):
			due, dueTry = p, try
		}
	}
	return due, dueTry, wait
}

func (a *gapTry) precedes(b *gapTry) bool {
	if a.probed != b.probed {
		return b.probed
	}
	return a.at.Before(b.at)
}

// errGapWaits means that the repair cannot go on at the moment. The partition's status shows why.
var errGapWaits = errors.New("replica: the repair of gaps waits")

// advance makes one step, and plans the next.
func (g *gapRepairs) advance(ctx context.Context, p *Partition, try *gapTry) {
	p.mu.Lock()
	gone := p.closed || p.offline
	p.mu.Unlock()
	log := p.log.Load()
	if gone || log == nil {
		g.remove(p)
		return
	}

	repair := p.gapRepair(log)
	err := g.step(ctx, p, repair, try)
	if _, open := repair.Open(); !open {
		g.end(p, repair, try)
		return
	}

	try.at = time.Now()
	if err == nil {
		try.failures = 0
		return
	}
	try.failures++
	try.at = try.at.Add(repairBackoff.Delay(try.failures))
	p.failed(err)
	if tell := g.r.events.Failed; tell != nil && try.failures%16 == 4 && !errors.Is(err, errGapWaits) {
		tell(p.topic, p.index, err)
	}
}

// step fills the gaps of one segment, and finishes the repair after the last.
func (g *gapRepairs) step(ctx context.Context, p *Partition, repair *storage.GapRepair, try *gapTry) error {
	log := repair.Log()
	open, ok := repair.Open()
	if !ok {
		return nil
	}
	search := newGapSearch(&attempt{p: p, log: log, connections: g.connections, unhelpful: try.unhelpful})
	if log.Dir().Unresponsive() || search == nil || !p.gaps.rewriting.CompareAndSwap(false, true) {
		return errGapWaits
	}
	defer p.gaps.rewriting.Store(false)

	settled, end := p.gaps.settledBelow.Load(), log.End()
	from := max(open.First, settled)
	var lacks int64
	if try.probed {
		var err error
		if lacks, err = search.lackOfSpace(ctx, &try.space, from); err != nil {
			return err
		}
	}

	// Without room the step only asks, because a gap that every replica has is settled without a copy.
	search.probes, try.probed = !try.probed || lacks > 0, true
	fill := search.filler(ctx)
	got, err := repair.Fill(from, func(gap storage.Gap, add func(batch.View) error) (bool, error) {
		return fill(gap, try.space.guard(add))
	})
	search.publish()
	if !errors.Is(err, errProbed) {
		lacks = 0
	}
	if p.gaps.lacksSpace.Swap(lacks) == 0 {
		p.tellLackOfSpace(lacks)
	}
	if lacks > 0 {
		return errGapWaits
	}
	if errors.Is(err, errProbed) {
		return nil
	}
	if err != nil {
		return err
	}
	try.added += got.Added

	// The scrubber may have found an earlier gap meanwhile.
	advanced := p.gaps.settledBelow.CompareAndSwap(settled, got.Next)
	switch {
	case p.log.Load() != log:
		p.gaps.settledBelow.Store(0)
		return nil
	case got.Waits:
		return errGapWaits
	case !advanced || got.Next < end:
		return nil
	case p.Future() != nil || p.log.Load() != log: // The copy in the other directory may have the gaps, and inherits the repair.
		return errGapWaits
	}

	open, _ = repair.Open()
	if err := repair.Finish(open); err != nil {
		return err
	}
	p.gaps.settledBelow.Store(0)
	return nil
}

func (g *gapRepairs) remove(p *Partition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.pending, p)
}

// end reports a repair that is finished.
func (g *gapRepairs) end(p *Partition, repair *storage.GapRepair, try *gapTry) {
	p.gaps.sources.Store(nil)
	p.gaps.lacksSpace.Store(0)
	g.remove(p)
	if _, again := repair.Open(); again { // A gap was noted just now.
		g.add(p)
	}

	p.mu.Lock()
	if p.following.truncating == nil && (p.leader != nil || p.follower != nil) {
		p.publishHW(p.hw.Load()) // A marker that was missing may raise the last stable offset.
	}
	p.mu.Unlock()
	if tell := g.r.events.GapsSettled; tell != nil {
		tell(p.topic, p.index, try.added, len(repair.Log().Gaps()) > 0)
	}
}
