// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// undecidedInWholeLog returns the start of the earliest transaction of wholeLog that a loss leaves undecided. No transaction
// there has one of the two proofs, so each one that is open at the loss counts.
func undecidedInWholeLog(loss missing.Range) []Undecided {
	for _, txn := range []struct{ first, marker int64 }{{2, 12}, {14, 38}, {30, 35}} {
		if txn.first < loss.First && loss.First <= txn.marker {
			return []Undecided{{Loss: loss, First: txn.first}}
		}
	}
	return nil
}

// The search begins at a snapshot if it can. Its result must not depend on the sizes of segments, or on the state of their snapshots.
func TestUndecidedTransactionsFollowFromTheBatchesAlone(t *testing.T) {
	t.Parallel()
	whole := wholeLog(t)
	for seed := range seeds.All(t, 60, 1) {
		random := rand.New(rand.NewPCG(seed, 0))
		first := 1 + random.Int64N(37)
		loss := missing.Between(first, min(first+1+random.Int64N(6), 39))
		c, mem := smallSegments, vfs.NewMem()
		c.SegmentBytes = 200 + random.Int64N(1500)
		d, l := openOne(t, mem, c)
		replicate(t, l, without(whole, loss))
		assert.NoError(t, d.Close())

		for _, e := range assert.Must(mem.List("/data/t-0")) {
			if _, suffix, _ := parseFileName(e.Name()); suffix != segment.SnapshotSuffix {
				continue
			}
			switch path := "/data/t-0/" + e.Name(); random.IntN(3) {
			case 0:
				assert.NoError(t, mem.Remove(path))
			case 1:
				flip(t, mem, path, 3)
			}
		}

		d, l = openOne(t, mem, c)
		got := assert.Must(l.UndecidedIn(missing.Set{loss}))
		assert.Equal(t, fmt.Sprintf("SEED=%d: the undecided transactions", seed), got, undecidedInWholeLog(loss))
		d.Abandon()
	}
}

func TestTheSearchForLostMarkersFollowsTheLog(t *testing.T) {
	t.Parallel()
	whole, early, late := wholeLog(t), missing.Between(2, 3), missing.Between(12, 13)
	d, l := openOne(t, vfs.NewMem(), smallSegments)
	defer d.Abandon()
	check := func(when string, loss missing.Range, want []Undecided) {
		t.Helper()
		assert.Equal(t, "the undecided transactions "+when, assert.Must(l.UndecidedIn(missing.Set{loss})), want)
	}
	undecided := []Undecided{{Loss: late, First: 2}}

	replicate(t, l, whole[:1])
	check("before the transaction begins", late, nil)
	replicate(t, l, without(whole[2:], late))
	check("after the log has grown", late, undecided)
	check("of another loss", missing.Between(1, 2), nil)
	check("of the first loss again", late, undecided)

	assert.NoError(t, l.TruncateTo(2))
	replicate(t, l, without(whole[2:], early, late))
	check("after the transaction was truncated", late, nil)

	g := NewGapRepair(l)
	assert.NoError(t, g.Note(early))
	finishRepair(t, g, without(whole, late))
	check("after a repair has brought the transaction back", late, undecided)
}
