// SPDX-License-Identifier: Apache-2.0

package dlq

import (
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestProgressAgreesWithASetOfOffsets(t *testing.T) {
	random := seeds.Random(t)
	size := 1 + random.Int64N(80)
	var p Progress
	handled := map[int64]bool{}
	for range size {
		offset := random.Int64N(size)
		more := Progress{Sent: []int64{offset}}
		handled[offset] = true
		if random.IntN(10) == 0 {
			more = Progress{Next: offset + 1}
			for below := range offset {
				handled[below] = true
			}
		}
		joined := p.Join(more)
		p = ParseProgress(joined.Next, joined.Metadata())

		start, end := random.Int64N(size), random.Int64N(size+1)
		var waiting int64
		for i := range size {
			assert.Equal(t, "whether an offset is handled", p.Has(i), handled[i])
			if i >= start && i < end && !handled[i] {
				waiting++
			}
		}
		assert.Equal(t, "the waiting records", p.Waiting(start, end), waiting)
		assert.Equal(t, "whether Next is handled", handled[p.Next], false)
	}
}

func TestForeignMetadataMarksNothingAsSent(t *testing.T) {
	for _, metadata := range []string{"", "7", "member-7", "sent=", "sent=7,x", "sent=-7"} {
		assert.Equal(t, metadata, ParseProgress(3, metadata), Progress{Next: 3})
	}
	assert.Equal(t, "no offset", ParseProgress(-1, ""), Progress{})
}
