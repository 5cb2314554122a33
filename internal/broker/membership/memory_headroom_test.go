// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"fmt"
	"testing"

	"gregor/internal/broker/meta/plan"
	"gregor/internal/testing/assert"
)

func TestARoomIsMeasuredAgainAfterAChange(t *testing.T) {
	t.Parallel()
	var b headroomBasis
	for _, beat := range []struct {
		name        string
		partitions  int
		collections int64
		measured    int
		collect     bool
	}{
		{"partitions are being created", 2000, 1, 0, false},
		{"a collection may have preceded the newest", 5000, 2, 2000, false},
		{"the creation has ended", 5000, 2, 2000, true},
		{"after the collection", 5000, 3, 5000, false},
		{"a few more", 5010, 3, 5000, false},
		{"they do not matter", 5010, 3, 5000, false},
		{"a deletion", 1000, 3, 5000, false},
		{"the deletion has ended", 1000, 3, 5000, true},
		{"after its collection", 1000, 4, 1000, false},
	} {
		collect := b.update(beat.partitions, beat.collections, plan.Headroom{Bytes: 100 << 20, Limit: 256 << 20})
		assert.Equal(t, beat.name+": partitions that the room includes", b.measured, beat.measured)
		assert.Equal(t, beat.name+": a collection is needed", collect, beat.collect)
	}
}

func TestOnlyANearlyFullBrokerMeasuresAgainWithoutAChange(t *testing.T) {
	t.Parallel()
	for room, want := range map[int64]int{1 << 20: maxAgeWhenFull, 100 << 20: 100} {
		var b headroomBasis
		beats := 0
		for beats < 100 && !b.update(0, 1, plan.Headroom{Bytes: room, Limit: 256 << 20}) {
			beats++
		}
		assert.Equal(t, fmt.Sprint("heartbeats before a collection with a room of ", room), beats, want)
	}
}
