// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/testing/assert"
)

// addSegment appends two batches of one record each as a segment of their own.
func addSegment(t *testing.T, l *Log, base, timestamp int64) {
	t.Helper()
	for offset := base; offset < base+2; offset++ {
		v := testBatch(1, timestamp, 10)
		v.SetBaseOffset(offset)
		assert.Must(l.Append(v, Append{Origin: Replication}))
	}
	assert.NoError(t, l.Roll())
	assert.NoError(t, l.Flush())
	l.SetHighWatermark(l.End())
}

// withoutSegments returns a stopped log that had a segment with two offsets for each timestamp, and has lost some of them.
func withoutSegments(t *testing.T, c LogConfig, timestamps []int64, lostBases ...int64) *vfs.Mem {
	t.Helper()
	mem := vfs.NewMem()
	d, l := openOne(t, mem, c)
	for i, timestamp := range timestamps {
		addSegment(t, l, 2*int64(i), timestamp)
	}
	assert.NoError(t, d.Close())
	for _, base := range lostBases {
		assert.NoError(t, mem.Remove(fmt.Sprintf("/data/t-0/%020d.log", base)))
	}
	return mem
}

func TestWhichEndsOfSegmentsAreGaps(t *testing.T) {
	t.Parallel()
	six := []int64{simNow, simNow, simNow, simNow, simNow, simNow}
	nothing := func(*vfs.Mem, *Log) {}
	for _, c := range []struct {
		name      string
		lostBases []int64
		change    func(*vfs.Mem, *Log)
		want      []missing.Range
	}{
		{"a whole log", nil, nothing, nil},
		{"two neighbours", []int64{2, 4}, nothing, []missing.Range{{First: 2, Next: 6}}},
		{"two places", []int64{2, 8}, nothing, []missing.Range{{First: 2, Next: 4}, {First: 8, Next: 10}}},
		{"the last sealed segment", []int64{10}, nothing, []missing.Range{{First: 10, Next: 12}}},
		{"a place that was compacted", []int64{2, 8}, func(_ *vfs.Mem, l *Log) { assert.NoError(t, l.NoteCompacted(6)) }, []missing.Range{{First: 8, Next: 10}}},
		{"a damaged last batch", nil, func(mem *vfs.Mem, l *Log) { flip(t, mem, "/data/t-0/00000000000000000002.log", l.Size()/12+7) }, nil},
	} {
		mem := withoutSegments(t, smallSegments, six, c.lostBases...)
		d, l := openOne(t, mem, smallSegments)
		assert.Must(l.Segments())
		c.change(mem, l)
		assert.Equal(t, c.name+": the gaps", gapsFrom(t, l, 0), c.want)
		assert.Equal(t, c.name+": the size", l.Size(), int64(2*(6-len(c.lostBases))*len(testBatch(1, simNow, 10))))
		d.Abandon()
	}
}

func TestEveryGapIsReportedButTheListIsBounded(t *testing.T) {
	t.Parallel()
	var lostBases []int64
	for i := range int64(gapsMax + 2) {
		lostBases = append(lostBases, 4*i+2)
	}
	d, l := openOne(t, withoutSegments(t, smallSegments, make([]int64, 2*len(lostBases)), lostBases...), smallSegments)
	defer d.Abandon()

	reported := gapsFrom(t, l, 0)
	assert.Equal(t, "the number of reported gaps", len(reported), gapsMax+2)
	assert.Equal(t, "the listed gaps", l.Gaps(), reported[:gapsMax])
}

// The other replicas may have the records of a gap, and would delete them if the start moved past the gap.
func TestRetentionKeepsAGapUntilTheSegmentAfterItExpires(t *testing.T) {
	t.Parallel()
	c := smallSegments
	c.Delete, c.Retention, c.RetentionBytes = true, time.Hour, -1
	young := simNow + 2*time.Hour.Milliseconds()
	timestamps := []int64{simNow, simNow, young, young, young}
	for _, x := range []struct {
		name      string
		lostBases []int64
		age       time.Duration
		wantStart int64
	}{
		{"no gap", nil, 2 * time.Hour, 4},
		{"a gap before a young segment", []int64{4}, 2 * time.Hour, 2},
		{"a gap between young segments", []int64{6}, 2 * time.Hour, 4},
		{"a gap before an expired segment", []int64{4}, 4 * time.Hour, 10},
	} {
		d, l := openOne(t, withoutSegments(t, c, timestamps, x.lostBases...), c)
		assert.Must(l.Segments())
		assert.Must(l.Retain(steady.At(time.UnixMilli(simNow).Add(x.age))))
		assert.Equal(t, x.name+": the start", l.Start(), x.wantStart)
		d.Abandon()
	}
}

func TestARepairNeedsRoomForTheLargestSegmentThatItCopies(t *testing.T) {
	t.Parallel()
	d, l := openOne(t, vfs.NewMem(), smallSegments)
	defer d.Abandon()
	addSegment(t, l, 0, simNow)
	small := l.Size()
	appendAt(t, l, simNow, 3)
	large := l.Size() - small

	inSmall, inLarge := missing.Between(1, 2), missing.Between(2, 3)
	assert.Equal(t, "the room for no range", l.LargestSegmentOf(nil), 0)
	assert.Equal(t, "the room for the small segment", l.LargestSegmentOf([]missing.Range{inSmall}), small)
	assert.Equal(t, "the room for both segments", l.LargestSegmentOf([]missing.Range{inLarge, inSmall}), large)
}
