// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// wholeLog has one record in each batch. Producer 7 aborts offsets 2 to 12, and commits 30 to 35. Producer 8 aborts 14 to
// 38. Epoch 1 begins at 10, and epoch 2 at 15.
func wholeLog(t *testing.T) (batches []batch.View) {
	data := func(producer int64, sequence int32) batch.View {
		b := batch.NewBuilder(batch.None)
		b.SetProducer(producer, 0, sequence)
		b.SetTransactional(true)
		b.Append(simNow, nil, nil)
		return bytes.Clone(assert.Must(b.Bytes()))
	}
	special := map[int64]batch.View{
		2: data(7, 0), 12: marker(t, 7, 0, true, 0), 30: data(7, 1), 35: marker(t, 7, 0, false, 0),
		14: data(8, 0), 38: marker(t, 8, 0, true, 0),
	}
	for offset := range int64(40) {
		v := special[offset]
		if v == nil {
			v = testBatch(1, simNow, 10)
		}
		v.SetBaseOffset(offset)
		v.SetLeaderEpoch(int32(min(max(offset/5-1, 0), 2)))
		batches = append(batches, v)
	}
	return batches
}

var smallSegments = LogConfig{Durable: true, SegmentBytes: 500, FileDeleteDelay: -1}.WithDefaults()

// lacksOffset has a gap that is larger than a segment, and one in the active segment.
func lacksOffset(offset int64) bool { return (offset >= 4 && offset < 28) || offset == 37 }

func openWithGaps(t *testing.T, fsys vfs.FS, whole []batch.View) (*Dir, *Log) {
	d, l := openOne(t, fsys, smallSegments)
	for _, v := range whole {
		if !lacksOffset(v.BaseOffset()) {
			assert.Must(l.Append(bytes.Clone(v), Append{Origin: Replication}))
		}
	}
	assert.NoError(t, l.Flush())
	return d, l
}

func fillFrom(source []batch.View) FillGap {
	return func(gap Gap, add func(batch.View) error) (bool, error) {
		for _, v := range source {
			if v.BaseOffset() < gap.First || v.BaseOffset() >= gap.Next {
				continue
			}
			if err := add(v); err != nil {
				return false, err
			}
		}
		return true, nil
	}
}

func finishRepair(t *testing.T, g *GapRepair, source []batch.View) {
	t.Helper()
	open, ok := g.Open()
	if !ok {
		return
	}
	for at := open.First; at < g.Log().End(); {
		got, err := g.Fill(at, fillFrom(source))
		assert.NoError(t, err)
		at = got.Next
	}
	open, _ = g.Open()
	assert.NoError(t, g.Finish(open))
}

// offsetsOf also checks that each batch has the bytes of the whole log.
func offsetsOf(t *testing.T, l *Log, whole []batch.View) (offsets []int64) {
	t.Helper()
	for at := l.Start(); at < l.End(); {
		s, err := l.ReadRechecked(at, l.End(), 1, true)
		assert.NoError(t, err)
		v := make(batch.View, s.N)
		assert.Must(s.File.ReadAt(v, s.Off))
		s.Release()
		assert.Equal(t, fmt.Sprint("the batch from offset ", at), v, whole[v.BaseOffset()])
		offsets, at = append(offsets, v.BaseOffset()), v.NextOffset()
	}
	return offsets
}

func checkWhole(t *testing.T, what string, l *Log, whole []batch.View) {
	t.Helper()
	assert.Equal(t, what+": batches", len(offsetsOf(t, l, whole)), len(whole))
	var aborted [][3]int64
	for _, a := range assert.Must(l.Aborted(0, l.End())) {
		aborted = append(aborted, [3]int64{a.ProducerID, a.FirstOffset, a.LastOffset})
	}
	assert.Equal(t, what+": aborted transactions", aborted, [][3]int64{{7, 2, 12}, {8, 14, 38}})
	assert.Equal(t, what+": epochs", []int32{l.EpochAt(9), l.EpochAt(10), l.EpochAt(14), l.EpochAt(15)}, []int32{0, 1, 1, 2})
	for _, s := range assert.Must(l.Segments()) {
		if s.Bytes > smallSegments.SegmentBytes {
			t.Errorf("%s: segment %d has %d bytes, want at most %d", what, s.Base, s.Bytes, smallSegments.SegmentBytes)
		}
	}
}

func TestFilledGapsBringBackRecordsEpochsAndTransactions(t *testing.T) {
	t.Parallel()
	mem, whole := vfs.NewMem(), wholeLog(t)
	d, l := openWithGaps(t, mem, whole)
	g := NewGapRepair(l)
	assert.NoError(t, g.Note(missing.Between(4, 28)))
	finishRepair(t, g, whole)
	checkWhole(t, "after the repair", l, whole)

	assert.NoError(t, d.Close())
	d, l = openOne(t, mem, smallSegments)
	defer d.Abandon()
	checkWhole(t, "after a restart", l, whole)
	_, open := NewGapRepair(l).Open()
	assert.Equal(t, "open after a restart", open, false)
}

func TestAPowerCutDuringARepairOfGapsLosesNoRecord(t *testing.T) {
	t.Parallel()
	mem, whole := vfs.NewMem(), wholeLog(t)
	faulty := vfs.NewFaulty(mem)
	d, _ := openWithGaps(t, faulty, whole)
	assert.NoError(t, d.Close())
	d, l := openOne(t, faulty, smallSegments)
	defer d.Abandon()
	had := offsetsOf(t, l, whole)
	g := NewGapRepair(l)
	assert.NoError(t, g.Note(missing.Between(4, 28)))

	var mu sync.Mutex
	var disks []*vfs.Mem
	rng := rand.New(rand.NewPCG(1, 2))
	lift := faulty.Add(vfs.Rule{Ops: vfs.AnyChange, Before: func(vfs.Call) {
		mu.Lock()
		defer mu.Unlock()
		disks = append(disks, mem.CrashClone(rng.Int64N), mem.CrashClone(rng.Int64N))
	}})
	finishRepair(t, g, whole)
	lift()

	mu.Lock()
	defer mu.Unlock()
	sample := seeds.OneIn(t, 4)
	for i, disk := range disks {
		if sample.Skip() {
			continue
		}
		d, l := openOne(t, disk, smallSegments)
		has := offsetsOf(t, l, whole)
		if lost := slices.DeleteFunc(slices.Clone(had), func(o int64) bool { return slices.Contains(has, o) }); len(lost) > 0 {
			t.Fatalf("power cut %d of %d has removed offsets %v", i, len(disks), lost)
		}
		finishRepair(t, NewGapRepair(l), whole)
		checkWhole(t, fmt.Sprint("power cut ", i), l, whole)
		d.Abandon()
	}
}

func TestAGapIsSharedOnlyOnceItIsSettled(t *testing.T) {
	t.Parallel()
	mem, whole := vfs.NewMem(), wholeLog(t)
	d, l := openWithGaps(t, mem, whole)
	had := offsetsOf(t, l, whole)
	g, gap := NewGapRepair(l), missing.Between(4, 28)

	got, err := g.Fill(0, func(Gap, func(batch.View) error) (bool, error) { return false, nil })
	assert.NoError(t, err)
	assert.Equal(t, "without an answer", got, Filling{Next: 4, Waits: true})
	assert.Equal(t, "shared without an answer", g.Shared(gap), false)
	if _, err := g.Fill(0, func(_ Gap, add func(batch.View) error) (bool, error) { return true, add(whole[3]) }); err == nil {
		t.Error("a batch outside the gap is accepted")
	}

	finishRepair(t, g, nil)
	assert.NoError(t, d.Close())
	d, l = openOne(t, mem, smallSegments)
	defer d.Abandon()
	assert.Equal(t, "shared after a restart", NewGapRepair(l).Shared(gap), true)
	assert.Equal(t, "offsets", offsetsOf(t, l, whole), had)
}
