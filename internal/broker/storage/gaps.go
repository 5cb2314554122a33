// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"slices"

	"gregor/internal/broker/storage/missing"
)

// The stored log of a replica may lack batches that other replicas have.
// The scrubber finds such gaps, and the first reader finds those of removed segments (lost_middle.go).
// gap_repair.go fills them. A gap does not count as damage, because a gap that every replica has may
// result from an earlier compaction.

// gapsMax bounds the work and the memory for a log with many gaps.
const gapsMax = 16

// Gaps returns the first ranges of offsets that were found missing, and that compaction does not explain.
func (l *Log) Gaps() []missing.Range {
	return l.repairs.openGaps()
}

func (p *repairs) openGaps() []missing.Range {
	found := p.gaps.Load()
	if found == nil {
		return nil
	}

	isExplained := func(r missing.Range) bool { return r.Next <= p.log.Start() || p.log.IsCompactedGap(r) }
	gaps := slices.DeleteFunc(slices.Clone(*found), isExplained)
	if len(gaps) == 0 {
		return nil
	}
	return gaps
}

// missingFrom returns the offsets that the log lacks from an offset on. The range is empty if the log has that offset.
func (p *repairs) missingFrom(from int64) (missing.Range, error) {
	from, end := max(from, p.log.Start()), p.log.End()
	if from >= end {
		return missing.Range{}, nil
	}
	read, err := p.log.Read(from, end, 1, true)
	if err != nil || read.N == 0 {
		return missing.Between(from, end), err
	}
	read.Release()
	return missing.Between(from, read.First), nil
}

// publishGaps adds gaps to the result of Gaps. It drops the gaps that have been filled or truncated meanwhile.
func (p *repairs) publishGaps(more ...missing.Range) {
	p.changingGaps.lock()
	defer p.changingGaps.unlock()
	known := p.openGaps()

	var left []missing.Range
	for _, gap := range slices.Concat(more, known) {
		still, err := p.missingFrom(gap.First)
		if err != nil { // A batch next to the gap may be damaged.
			still = gap
		}
		if !still.IsEmpty() {
			left = append(left, still)
		}
	}
	left = missing.NewSet(left)
	left = left[:min(len(left), gapsMax)]
	p.gaps.Store(&left)
	if !slices.Equal(left, known) {
		p.log.changed()
	}
}

func (p *repairs) dropFilledGaps() {
	if p.openGaps() != nil {
		p.publishGaps()
	}
}

// gapSearch looks for gaps between the batches that the scrubber visits in one log.
type gapSearch struct {
	log   *Log
	next  int64 // The next batch should begin at this offset.
	found int
}

func (g *gapSearch) visit(first, next int64) {
	gap := missing.Between(max(g.next, g.log.Start()), first)
	g.next = next
	if gap.IsEmpty() || g.log.IsCompactedGap(gap) {
		return
	}

	// The gap is checked again, because the scrubber also steps over damage, and because the log
	// may have changed since the previous batch. Gaps beyond gapsMax are checked by their repair.
	if g.found < gapsMax {
		var err error
		if gap, err = g.log.repairs.missingFrom(gap.First); err != nil || gap.IsEmpty() {
			return
		}
		g.found++
		g.log.repairs.publishGaps(gap)
	}
	if tell := g.log.dir.scrubber.onGap.Load(); tell != nil {
		(*tell)(g.log, gap)
	}
}

// end forgets the gaps that no longer exist.
func (g *gapSearch) end() {
	if g.log != nil {
		g.log.repairs.dropFilledGaps()
	}
}
