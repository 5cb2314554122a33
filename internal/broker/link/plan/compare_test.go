// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

type batchList []batch.View

func (l batchList) BatchAt(offset int64) (batch.View, error) {
	if i := slices.IndexFunc(l, func(v batch.View) bool { return v.LastOffset() >= offset }); i >= 0 {
		return l[i], nil
	}
	return nil, nil
}

// fetch answers with one batch, as at the end of a segment.
func (l batchList) fetch(offset int64) *Fetched {
	return &Fetched{ByName: true, HighWatermark: l[len(l)-1].NextOffset(), Records: assert.Must(l.BatchAt(offset))}
}

func TestCompactedTopicWithoutAnIDNeedsAWitness(t *testing.T) {
	t.Parallel()
	at := func(base int64, letters string) batch.View { return converted(batch.None, base, letters) }
	mirror, next := batchList{at(2, "ab"), at(4, "cd")}, at(8, "z")
	for name, c := range map[string]struct {
		source batchList
		stop   string
	}{
		"an earlier batch is left":     {source: batchList{at(2, "ab"), next}},
		"a part of one is left":        {source: batchList{at(3, "b"), next}},
		"the mirror has compacted too": {source: batchList{at(0, "x"), at(1, "y"), at(2, "ab"), next}},
		"it was created again":         {batchList{at(2, "ax"), next}, "other records at offset 2"},
		"nothing is left":              {batchList{next}, "unknown whether"},
		"nothing is left in both logs": {batchList{at(0, "x"), next}, "unknown whether"},
	} {
		own := &Own{End: 6, ByName: true, Compacted: true, DeleteRetention: 1000, Log: mirror, Stored: meta.ImportedPartition{CaughtUp: 1}}
		var cursor Cursor
		step := cursor.Begin(own, mirror[1][:batch.HeaderSize], Leader{}, 0, Offset{})
		for fetches := 0; fetches < 10 && step.Stop == "" && len(step.Batches) == 0; fetches++ {
			step = cursor.Take(own, c.source.fetch(cursor.Offset(own)), 2, 2)
		}

		if c.stop != "" {
			if !strings.Contains(step.Stop, c.stop) || cursor.Agrees() {
				t.Errorf("%s: %+v, want a stop with %q", name, step, c.stop)
			}
			continue
		}
		if len(step.Batches) != 1 || !step.Confirm || step.Witness == nil {
			t.Fatalf("%s: %+v, want the next batch, and a witness to confirm", name, step)
		}
		offset, recreated := step.Witness.LastOffset(), batchList{at(2, "xy"), next}
		assert.Equal(t, name, Confirm(own, step.Witness, c.source.fetch(offset)), Confirmed)
		assert.Equal(t, name+", then created again", Confirm(own, step.Witness, recreated.fetch(offset)), Doubted)
	}
}

func TestMirrorOfRelease03IsComparedAsAWhole(t *testing.T) {
	t.Parallel()
	at := func(base int64, letters string) batch.View { return converted(batch.None, base, letters) }
	source := batchList{at(0, "a"), at(1, "b"), at(2, "c"), at(3, "d")}
	for middle, stops := range map[string]bool{"b": false, "x": true} {
		stored := meta.ImportedPartition{Epochs: []meta.SourceEpoch{{}}}
		own := &Own{End: 3, ByName: true, Log: batchList{source[0], at(1, middle), source[2]}, Stored: stored}
		var cursor Cursor
		step := cursor.Begin(own, source[2], Leader{}, 0, Offset{})
		for fetches := 0; fetches < 10 && step.Stop == "" && len(step.Batches) == 0; fetches++ {
			step = cursor.Take(own, source.fetch(cursor.Offset(own)), 2, 2)
		}

		assert.Equal(t, "a stop with "+middle, strings.Contains(step.Stop, "at offset 1. The mirror may have"), stops)
		assert.Equal(t, "the end of audits with "+middle, step.Note != nil && len(step.Note.Epochs) == 0, !stops)
	}
}
