// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"testing"

	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// sampledSource gives its answers in turn, and then empty ones.
type sampledSource struct {
	Source
	answers []batch.View
	offsets []int64 // those that were asked for
}

func (s *sampledSource) Sample(_ context.Context, _ int32, samples []plan.Sample, _ int32) []plan.Fetched {
	f := plan.Fetched{HighWatermark: 100}
	if n := len(s.offsets); n < len(s.answers) {
		f.Records = s.answers[n]
	}
	s.offsets = append(s.offsets, samples[0].Offset)
	return []plan.Fetched{f}
}

func TestBatchesCountOnlyIfTheirWitnessIsConfirmed(t *testing.T) {
	t.Parallel()
	at := func(offset int64) batch.View {
		b := batch.NewBuilder(batch.None)
		b.SetBaseOffset(offset)
		b.Append(1, nil, nil)
		return assert.Must(b.Bytes())
	}
	for name, c := range map[string]struct {
		answers []batch.View
		offsets []int64
		kept    int
	}{
		"at once":         {[]batch.View{at(3)}, []int64{3}, 1},
		"under a quota":   {[]batch.View{nil, at(3)}, []int64{3, 3}, 1},
		"it is gone":      {[]batch.View{at(9)}, []int64{3}, 0},
		"never an answer": {nil, []int64{3, 3, 3}, 0},
	} {
		source := &sampledSource{answers: c.answers}
		w := &worker{f: &fetcher{source: source}}
		byName := &copier{partition: &replica.Partition{}, source: plan.NameID("t")}
		steps := []decided{{byName, plan.Step{Confirm: true, Witness: at(3), Batches: []batch.View{at(9)}}}}

		w.confirm(t.Context(), meta.Empty(), steps)
		assert.Equal(t, name+": the batches", len(steps[0].Batches), c.kept)
		assert.Equal(t, name+": the fetches", source.offsets, c.offsets)
	}
}
