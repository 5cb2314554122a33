// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"testing"

	"gregor/internal/testing/assert"
)

func TestARoomIsMeasuredAgainAfterAChange(t *testing.T) {
	t.Parallel()
	var b roomBasis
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
		measured, collect := b.update(beat.partitions, beat.collections, 160<<20)
		assert.Equal(t, beat.name+": partitions that the room includes", measured, beat.measured)
		assert.Equal(t, beat.name+": a collection is needed", collect, beat.collect)
	}
}
