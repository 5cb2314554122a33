// SPDX-License-Identifier: Apache-2.0

package keyindex

import (
	"math"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func denseRun(first, next int64) *run {
	return &run{footer: footer{First: first, Next: next, Base: first, Last: next - 1, Entries: next - first, SparseFrom: math.MaxInt64}}
}

func TestMergesKeepRunsAndWritesFew(t *testing.T) {
	rng := seeds.Random(t)
	const end = 1000 * defaultRunEntries
	for name, c := range map[string]struct {
		next                 func(pieces []piece, written int64) Span
		maxRuns, maxRewrites int
	}{
		"equal runs":  {func(_ []piece, at int64) Span { return Span{at, at + defaultRunEntries} }, 18, 5},
		"uneven runs": {func(_ []piece, at int64) Span { return Span{at, at + 1<<rng.IntN(18)} }, manyRuns, 10},
		"newest first": {func(pieces []piece, _ int64) Span {
			s := planBuild(pieces, nil, end, defaultRunEntries, Bounds{Committed: end, End: end})
			return Span{s.First, s.First + defaultRunEntries}
		}, 20, 7},
	} {
		var pieces []piece
		var written, rewritten int64
		var most int
		for written < end {
			s := c.next(pieces, written)
			pieces, written = withRun(pieces, denseRun(s.First, s.Next)), written+s.length()
			for inputs := planMerge(pieces, 0, 0, math.MaxInt64); inputs != nil; inputs = planMerge(pieces, 0, 0, math.MaxInt64) {
				merged := denseRun(inputs[0].First, inputs[len(inputs)-1].Next)
				pieces, rewritten = withRun(pieces, merged), rewritten+merged.Entries
			}
			most = max(most, len(pieces))
		}

		t.Logf("%s: at most %d runs, %d in the end, and %.1f rewrites", name, most, len(pieces), float64(rewritten)/end)
		if most > c.maxRuns || rewritten > int64(c.maxRewrites)*written {
			t.Errorf("%s: want at most %d runs and %d rewrites", name, c.maxRuns, c.maxRewrites)
		}
	}
}

func TestTheNewestRecordsAreIndexedFirst(t *testing.T) {
	var pieces []piece
	for _, want := range []Span{{700, 800}, {600, 700}, {450, 600}, {100, 450}, {0, 100}, {}} {
		got := planBuild(pieces, nil, 800, 100, Bounds{LocalStart: 450, Committed: 800, End: 800})
		assert.Equal(t, "the next range", got, want)
		pieces = withRun(pieces, denseRun(got.First, got.Next))
	}
}
