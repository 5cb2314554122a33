// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestSalvageOfACompactedObject(t *testing.T) {
	t.Parallel()
	var footer Footer
	var data []byte
	for _, offset := range []int64{0, 1, 4, 8, 9} {
		v := batch.Filler(offset, 1)
		footer.Add(v)
		data = append(data, v...)
	}

	// The batch still has its checksum, and the offsets still ascend.
	batch.View(data[2*batch.HeaderSize:]).SetBaseOffset(5)
	head, lost, tail := SoundEnds(footer.Chunks[0], data)
	if len(head) != 2 || len(tail) != 2 || lost != (Range{2, 8}) {
		t.Errorf("%d and %d batches around the loss %v, want two on each side of [2, 8)", len(head), len(tail), lost)
	}

	end, want := footer.Finish(meta.ObjectName{Nonce: 1}, Range{0, 10}, 0)
	position := assert.Must(FooterPosition(end[len(end)-TrailerBytes:], want.Size))
	assert.Equal(t, "the entry by its footer", assert.Must(EntryOf(want.Name, end, position)), want)
}

func TestCoverPrefersSegmentsToTheirPieces(t *testing.T) {
	t.Parallel()
	want := []Entry{{First: 0, Next: 10}, {First: 8, Next: 12}, {First: 20, Next: 30}}
	assert.Equal(t, "cover", Cover(slices.Concat([]Entry{{First: 4, Next: 8}, {First: 0, Next: 4}}, want)), want)
}
