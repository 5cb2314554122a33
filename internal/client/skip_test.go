// SPDX-License-Identifier: Apache-2.0

package client

import (
	"testing"

	"gregor/internal/protocol/batch"
)

// Compaction leaves offsets without records, which no consumer is told of.
func TestFirstRecord(t *testing.T) {
	t.Parallel()
	// Offsets 0 to 2 with records, 3 to 5 in the same batch without.
	b := batch.NewBuilder(batch.None)
	for range 3 {
		b.Append(1, nil, []byte("v"))
	}
	b.SetLastOffset(5)
	whole, err := b.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		batches       []byte
		at, end, want int64
	}{
		{nil, 7, 9, 9},
		{whole, 0, 9, 0},
		{whole, 2, 9, 2},
		{whole, 3, 9, 6},
		{whole[:len(whole)-1], 3, 9, 3},
	} {
		if got, err := firstRecord(c.batches, c.at, c.end); got != c.want || err != nil {
			t.Errorf("%d bytes from %d: %d, %v, want %d", len(c.batches), c.at, got, err, c.want)
		}
	}
}
