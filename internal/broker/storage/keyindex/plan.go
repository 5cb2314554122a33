// SPDX-License-Identifier: Apache-2.0

package keyindex

import "slices"

// A piece is the part of a run that the index uses. That is the whole run, unless a newer run has taken over its beginning.
// A list of pieces is ordered by offsets, has no overlaps, and is replaced instead of changed.
type piece struct {
	Span
	run *run
	// isStale is set when compaction has removed most of the records. The piece serves until new runs have replaced it.
	isStale bool
	// isMerging is set while the piece is the input of a merge.
	isMerging bool
}

// withRun returns the pieces in which a run replaces what it overlaps.
func withRun(pieces []piece, r *run) []piece {
	var before, after []piece
	for _, p := range pieces {
		switch {
		case p.Next <= r.First:
			before = append(before, p)
		case p.Next > r.Next:
			p.First = max(p.First, r.Next)
			after = append(after, p)
		}
	}
	return slices.Concat(before, []piece{{Span: r.extent().Span, run: r}}, after)
}

// without returns the spans less the offsets of another.
func without(spans []Span, other Span) (rest []Span) {
	for _, s := range spans {
		rest = append(rest, Span{s.First, min(s.Next, other.First)}, Span{max(s.First, other.Next), s.Next})
	}
	return slices.DeleteFunc(rest, Span.IsEmpty)
}

// uncovered returns the parts of a span that no usable piece has, in order.
func uncovered(pieces []piece, s Span, b Bounds) (spans []Span) {
	for _, p := range pieces {
		if p.overlaps(s) && !p.run.extent().isOutdated(b) {
			spans = append(spans, Span{s.First, p.First})
			s.First = p.Next
		}
	}
	return slices.DeleteFunc(append(spans, s), Span.IsEmpty)
}

// planBuild returns the offsets to index next, which lie in one tier. Those without a run come before those with a stale one.
//
// The newest records are the most useful, but logs and stores are read faster forwards. So the work goes back by as much as
// lies above it: in a log that ends at 800 it indexes from 700, then from 600, from 400 and from 0.
func planBuild(pieces []piece, unreadable []Span, tableFirst, step int64, b Bounds) Span {
	spans := uncovered(pieces, Span{b.Start, min(tableFirst, b.Committed)}, b)
	for _, s := range unreadable {
		spans = without(spans, s)
	}
	if len(spans) > 0 {
		s := spans[len(spans)-1]
		s.First = max(s.First, s.Next-max(step, b.End-s.Next))
		if s.Next > b.LocalStart {
			s.First = max(s.First, b.LocalStart)
		}
		return s
	}

	for _, p := range pieces {
		s := p.within(Span{b.Start, b.Committed})
		if p.isStale && !s.IsEmpty() && s.First >= b.LocalStart && !slices.ContainsFunc(unreadable, s.overlaps) {
			return s
		}
	}
	return Span{}
}

const (
	// A merge takes neighbours that together are mergeGrowth times as large as the largest of them, such as four of about one
	// size. So an entry is written once more each time that the index has grown by this factor.
	mergeGrowth = 3.5
	// Less growth is enough if a small run precedes a large one, because the small run will get no neighbours of its size.
	enclosingGrowth = 1.75
	minMergeInputs  = 4
	maxMergeInputs  = 16
	// Above manyRuns, neighbours of any sizes are merged.
	manyRuns = 40
)

// planMerge returns the smallest set of pieces that is worth writing anew, among those with a number of entries in
// [least, most). A single piece is worth it when retention has passed most of its offsets.
func planMerge(pieces []piece, start, least, most int64) (inputs []piece) {
	isCrowded := len(pieces) > manyRuns && !slices.ContainsFunc(pieces, func(p piece) bool { return p.isMerging })
	for i, first := range pieces {
		var total, largest int64
		for n, p := range pieces[i:min(i+maxMergeInputs, len(pieces))] {
			window := pieces[i : i+n+1]
			base, last := entryRange(window)
			if p.isMerging || p.isStale || (n > 0 && p.First != window[n-1].Next) || last-base > maxDistance {
				break
			}

			total += p.run.Entries + 1
			largest = max(largest, p.run.Entries+1)
			isExpired := max(start, first.First)-first.run.First > first.run.extent().length()/2
			isBalanced := float64(total) >= mergeGrowth*float64(largest)
			isEnclosing := n >= 2 && p.run.Entries > 2*window[n-1].run.Entries && float64(total) >= enclosingGrowth*float64(largest)
			if isExpired || isBalanced || isEnclosing || (isCrowded && len(window) == minMergeInputs) {
				if total < most {
					inputs, most = window, total
				}
				break
			}
		}
	}

	if most < least {
		return nil
	}
	return inputs
}

// entryRange returns bounds for the offsets of the entries of some pieces.
func entryRange(pieces []piece) (base, last int64) {
	base = -1
	for _, p := range pieces {
		if p.run.Entries == 0 {
			continue
		}
		if base < 0 {
			base = max(p.run.Base, p.First)
		}
		last = p.run.Last
	}
	return max(base, 0), last
}

// planFlush returns the offset below which a table should become a run now. That is its first offset if nothing is due.
func planFlush(t *table, runEntries int, committed int64) int64 {
	next := min(committed, t.Next)
	entries := t.countBelow(next)
	switch {
	case entries > runEntries:
		return t.offset(runEntries)
	case entries == runEntries, t.isClosed && next == t.Next, t.part(Span{t.First, next}).logBytes >= runLogBytes:
		return next
	}
	return t.First
}

// planTable returns the first offset of a new table. That follows the runs, unless the table would then take long to reach
// the newest records.
func planTable(pieces []piece, runEntries int64, b Bounds) int64 {
	first := max(b.Start, b.LocalStart)
	if len(pieces) > 0 {
		first = max(first, pieces[len(pieces)-1].Next)
	}
	if b.Committed-first > 2*runEntries {
		first = b.Committed
	}
	return min(first, b.End)
}
