// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// withoutFirstSegments returns a disk with a log that has lost the files of its first n segments, and the first offset that is left.
// The indexes of those segments are still there.
func withoutFirstSegments(t *testing.T, c LogConfig, whole []batch.View, n int, isKilled bool) (*vfs.Mem, int64) {
	t.Helper()
	mem := vfs.NewMem()
	d, l := openOne(t, mem, c)
	for _, v := range whole {
		assert.Must(l.Append(bytes.Clone(v), Append{Origin: Replication}))
	}
	assert.NoError(t, l.Flush())
	l.SetHighWatermark(l.End())
	segments := assert.Must(l.Segments())
	assert.NoError(t, d.Close())
	if isKilled { // The segments are sealed by now, so the recovery reads only the last one.
		d, l = openOne(t, mem, c)
		assert.Must(l.Segments())
		d.Abandon()
	}

	lost := segments[:min(n, len(segments))]
	for _, s := range lost {
		assert.NoError(t, mem.Remove(fmt.Sprintf("/data/t-0/%020d.log", s.Base)))
	}
	assert.NoError(t, mem.SyncDir("/data/t-0"))
	return mem, lost[len(lost)-1].Next
}

const allSegments = 100

// repairHoles makes the calls of package replica.
func repairHoles(t *testing.T, l *Log, source []batch.View) {
	t.Helper()
	l.RecallDamage()
	l.repairs.maxBytes = smallSegments.SegmentBytes
	for {
		assert.NoError(t, l.FinishRepair())
		holes := assert.Must(l.Holes())
		assert.NoError(t, l.NoteHoles(holes))
		if len(holes) == 0 {
			return
		}
		assert.Must(l.Repair(holes[0].Segment, fillHoleFrom(source)))
	}
}

// If the start rose, the replica would pass it on as the leader, and the other replicas would delete their copies.
func TestLostFirstSegmentsAreAHole(t *testing.T) {
	t.Parallel()
	whole := wholeLog(t)
	for _, kind := range []string{"plain", "compacted", "tiered"} {
		for _, n := range []int{1, 3, allSegments} {
			for _, isKilled := range []bool{false, true} {
				what := fmt.Sprintf("without %d segments (%s, killed: %t)", n, kind, isKilled)
				c := smallSegments
				c.Compact, c.Tiered = kind == "compacted", kind == "tiered"
				mem, left := withoutFirstSegments(t, c, whole, n, isKilled)

				d, l := openOne(t, mem, c)
				assert.Equal(t, "holes "+what, find(t, l), [][2]int64{{0, left}})
				assert.Equal(t, "the start and the end "+what, [2]int64{l.Start(), l.End()}, [2]int64{0, 40})
				assert.NoError(t, d.Close()) // The next process does not know what the recovery has missed.

				d, l = openOne(t, mem, c)
				repairHoles(t, l, whole)
				checkWhole(t, what, l, whole)
				d.Abandon()
			}
		}
	}
}

// The segment that stands for the lost ones has a new file and no timestamps. While it is a hole, it may stand for newer records.
func TestLossMarkersDoNotDelayRetention(t *testing.T) {
	t.Parallel()
	c := smallSegments
	c.Delete, c.Retention, c.RetentionBytes = true, time.Hour, -1
	written := time.Now().Add(-50 * time.Minute)
	var whole []batch.View
	for offset := range int64(20) {
		whole = append(whole, testBatch(1, written.UnixMilli(), 10))
		whole[offset].SetBaseOffset(offset)
	}
	for isMarked, startAtLast := range map[bool]int64{false: 0, true: 20} {
		mem, left := withoutFirstSegments(t, c, whole, 1, true)
		d, l := openOne(t, mem, c)
		assert.Equal(t, "holes", find(t, l), [][2]int64{{0, left}})
		if isMarked {
			assert.Must(l.Repair(0, func(h Hole, add func(batch.View) error) (bool, error) {
				return true, add(missing.NewMarker(missing.Between(h.First, h.Next), l.EpochAt(h.First)))
			}))
		}
		l.SetHighWatermark(l.End())
		for _, want := range []struct {
			age   time.Duration
			start int64
		}{{59 * time.Minute, 0}, {61 * time.Minute, startAtLast}} {
			assert.Must(l.Retain(steady.At(written.Add(want.age))))
			assert.Equal(t, fmt.Sprintf("the start after %v (marked: %t)", want.age, isMarked), l.Start(), want.start)
		}
		d.Abandon()
	}
}

// A replay that passed over the second hole would drop the abort in it from the index, and no later repair would restore it.
func TestTheReplayAfterARepairWaitsForOtherHoles(t *testing.T) {
	t.Parallel()
	whole := wholeLog(t)
	mem, _ := withoutFirstSegments(t, smallSegments, whole, 1, true)
	d, l := openOne(t, mem, smallSegments)
	defer d.Abandon()
	assert.Must(l.Holes())

	const firstAbort = 12
	s := (*l.segs.Load())[segmentFor(*l.segs.Load(), firstAbort)]
	var position int64
	for _, v := range whole[s.Base():firstAbort] {
		position += int64(len(v))
	}
	f := assert.Must(mem.OpenRW(s.Path(segment.LogSuffix)))
	assert.Must(f.WriteAt(make([]byte, len(whole[firstAbort])), position))
	assert.NoError(t, f.Close())

	assert.Must(l.Repair(0, fillHoleFrom(whole)))
	assert.Equal(t, "the replay is due while the second hole is open", l.AwaitsReplay(), true)
	repairHoles(t, l, whole)
	assert.Equal(t, "the replay is due at the end", l.AwaitsReplay(), false)
	checkWhole(t, "after both repairs", l, whole)
}

// A consumer would wait for the marker of such a transaction, and drop the committed records of its producer meanwhile.
func TestTheAbortedTransactionsOfALostSegmentAreNotListed(t *testing.T) {
	t.Parallel()
	c := smallSegments
	c.SegmentBytes *= 3
	mem, left := withoutFirstSegments(t, c, wholeLog(t), 1, true)
	assert.Must(mem.Stat("/data/t-0/00000000000000000000.txnindex"))
	assert.NoError(t, mem.Remove("/data/t-0/"+txnIndexedName)) // With this file, an empty index would replace the old one anyway.

	d, l := openOne(t, mem, c)
	defer d.Abandon()
	for _, a := range assert.Must(l.Aborted(0, l.End())) {
		if a.LastOffset < left {
			t.Errorf("%+v is listed, although the offsets below %d are lost", a, left)
		}
	}
}

func TestAPowerCutDuringTheRepairOfLostSegmentsLosesNothing(t *testing.T) {
	t.Parallel()
	whole, sample := wholeLog(t), seeds.OneIn(t, 8)
	for _, n := range []int{3, allSegments} {
		mem, _ := withoutFirstSegments(t, smallSegments, whole, n, true)
		faulty := vfs.NewFaulty(mem)
		var mu sync.Mutex
		var disks []*vfs.Mem
		rng := rand.New(rand.NewPCG(1, 2))
		faulty.Add(vfs.Rule{Ops: vfs.AnyChange, Before: func(vfs.Call) {
			mu.Lock()
			defer mu.Unlock()
			disks = append(disks, mem.CrashClone(rng.Int64N))
		}})
		d, l := openOne(t, faulty, smallSegments)
		repairHoles(t, l, whole)
		d.Abandon()

		for i, disk := range disks {
			if sample.Skip() {
				continue
			}
			d, l := openOne(t, disk, smallSegments)
			repairHoles(t, l, whole)
			checkWhole(t, fmt.Sprintf("without %d segments, power cut %d of %d", n, i, len(disks)), l, whole)
			d.Abandon()
		}
	}
}
