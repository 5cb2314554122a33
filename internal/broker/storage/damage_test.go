// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
)

const (
	batchesPerSegment = 8
	recordsPerBatch   = 6
)

// runningLog is an open log with a sealed and an active segment, whose files a test changes.
type runningLog struct {
	*Log
	t        *testing.T
	mem      *vfs.Mem
	batches  []batch.View
	reported atomic.Int32
}

// newRunningLog leaves gap offsets out before each batch, as compaction does.
func newRunningLog(t *testing.T, gap int64, scrubRate int64) *runningLog {
	r := &runningLog{t: t, mem: vfs.NewMem()}
	d := openTestDir(t, r.mem, "/data", Events{Corrupt: func(Name, *CorruptError) { r.reported.Add(1) }})
	d.SetScrubRate(scrubRate)
	l, err := d.Open(Name{"t", 0}, testID, LogConfig{Create: true, Compact: gap > 0, IndexInterval: 300}.WithDefaults())
	if err != nil {
		t.Fatal(err)
	}
	r.Log = l
	for i := range 2 * batchesPerSegment {
		if i == batchesPerSegment {
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
		}
		v := testBatch(recordsPerBatch, simNow+int64(i), 10)
		v.SetLeaderEpoch(5)
		if i > 0 {
			v.SetBaseOffset(l.End() + gap)
		}
		if _, err := l.Append(v, Append{Origin: Replication}); err != nil {
			t.Fatal(err)
		}
		r.batches = append(r.batches, v)
	}
	return r
}

func (r *runningLog) flipBit(index int, at int64, bit int) {
	segs := *r.segs.Load()
	f, err := r.mem.OpenRW(segs[index/batchesPerSegment].Path(segment.LogSuffix))
	if err != nil {
		r.t.Fatal(err)
	}
	defer f.Close()
	v := r.batches[index]
	if _, err := f.WriteAt([]byte{v[at] ^ 1<<bit}, int64(index%batchesPerSegment*len(v))+at); err != nil {
		r.t.Fatal(err)
	}
}

// consume reads as a consumer does, and continues after damage. It returns the indexes of the batches
// that were neither served unchanged nor reported, and an error if anything else was served.
func (r *runningLog) consume(from, upTo int64, maxBytes int) (missed []int, err error) {
	for i, v := range r.batches {
		if v.NextOffset() > from && v.NextOffset() <= upTo {
			missed = append(missed, i)
		}
	}
	for from < upTo {
		s, err := r.Read(from, upTo, maxBytes, true)
		if damage, ok := errors.AsType[*CorruptError](err); ok && damage.Next > from {
			missed = slices.DeleteFunc(missed, func(i int) bool {
				return damage.Offset < r.batches[i].NextOffset() && r.batches[i].BaseOffset() < damage.Next
			})
			from = damage.Next
			continue
		}
		if err != nil || s.N == 0 {
			return missed, err
		}
		b := make([]byte, s.N)
		_, err = s.File.ReadAt(b, s.Off)
		s.Release()
		if err != nil {
			return nil, err
		}
		for served := range slices.Chunk(b, len(r.batches[0])) {
			i := slices.IndexFunc(r.batches, func(v batch.View) bool { return bytes.Equal(v, served) })
			if i < 0 {
				return nil, fmt.Errorf("a read at offset %d returns a changed batch", from)
			}
			missed = slices.DeleteFunc(missed, func(k int) bool { return k == i })
		}
		from = s.Next
	}
	return missed, nil
}

// headerBits are all low bits of the fields that place a batch, and one bit of each other byte.
func headerBits() (bits [][2]int) {
	for at := range batch.HeaderSize + 4 {
		if !slices.Contains([]int{7, 11, 15, 26}, at) {
			bits = append(bits, [2]int{at, at % 8})
			continue
		}
		for bit := range 8 {
			bits = append(bits, [2]int{at, bit})
		}
	}
	return bits
}

func TestDamageUnderAnOpenLogIsNeitherServedNorSkipped(t *testing.T) {
	t.Parallel()
	for _, index := range []int{0, 4, batchesPerSegment - 1, batchesPerSegment + 3, 2*batchesPerSegment - 1} {
		first := int64(index * recordsPerBatch)
		end := int64(2 * batchesPerSegment * recordsPerBatch)
		for _, read := range []struct {
			name       string
			from, upTo int64
			maxBytes   int
		}{
			{"all at once", 0, end, 1 << 20},
			{"batch by batch", 0, end, 1},
			{"from within the batch", first + recordsPerBatch - 1, end, 1 << 20},
			{"up to the end of the batch", 0, first + recordsPerBatch, 400},
		} {
			for _, bit := range headerBits() {
				synctest.Test(t, func(t *testing.T) {
					r := newRunningLog(t, 0, 0)
					defer r.dir.Abandon()
					r.flipBit(index, int64(bit[0]), bit[1])
					time.Sleep(segment.CheckLifetime)
					missed, err := r.consume(read.from, read.upTo, read.maxBytes)
					if err != nil || len(missed) > 0 || r.reported.Load() != 1 {
						t.Errorf("batch %d, byte %d, bit %d, %s: error %v, missed batches %v, %d reports; want one report only",
							index, bit[0], bit[1], read.name, err, missed, r.reported.Load())
					}
				})
			}
		}
	}
}

// Between gaps it is not known which of two overlapping batches has moved, so neither is served.
func TestOverlapInACompactedLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRunningLog(t, 3, 0)
		defer r.dir.Abandon()
		r.flipBit(4, 7, 2) // offset 36 becomes 32, which the batch at 27 has
		time.Sleep(segment.CheckLifetime)
		if missed, err := r.consume(0, r.End(), 1<<20); err != nil || len(missed) > 0 {
			t.Errorf("error %v, missed batches %v; want none", err, missed)
		}
	})
}

func TestRecentBytesAreCheckedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRunningLog(t, 0, 0)
		defer r.dir.Abandon()
		r.flipBit(9, 70, 0)
		from := r.batches[9].BaseOffset()
		s, err := r.Read(from, r.End(), 1<<20, true)
		if err != nil {
			t.Fatalf("a read of bytes that were just appended has checked them: %v", err)
		}
		s.Release()
		_, err = r.ReadRechecked(from, r.End(), 1<<20, true)
		if damage, ok := errors.AsType[*CorruptError](err); !ok || damage.Offset != from {
			t.Errorf("rechecked read = %v, want damage at offset %d", err, from)
		}
	})
}

func TestSearchByTimeDoesNotSkipADamagedTimestamp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRunningLog(t, 0, 0)
		defer r.dir.Abandon()
		v := r.batches[1]
		const maxTimestampAt = 35
		at := maxTimestampAt + slices.IndexFunc(v[maxTimestampAt:], func(b byte) bool { return b&1 != 0 })
		r.flipBit(1, int64(at), 0) // the timestamp falls
		time.Sleep(segment.CheckLifetime)
		got, _, err := r.OffsetForTimestamp(v.MaxTimestamp())
		if _, ok := errors.AsType[*CorruptError](err); !ok {
			t.Errorf("search = offset %d, %v; want damage", got.Offset, err)
		}
	})
}

func TestScrubberFindsDamageInTheActiveSegment(t *testing.T) {
	t.Parallel()
	last := 2*batchesPerSegment - 1
	for name, c := range map[string]struct {
		index   int
		at, bit int
	}{
		"a record":                    {last - 2, 70, 0},
		"an offset that falls":        {last - 2, 7, 6},
		"the last offset, that rises": {last, 6, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRunningLog(t, 0, 1<<20)
			defer r.dir.Abandon()
			time.Sleep(time.Minute)
			r.flipBit(c.index, int64(c.at), c.bit)
			time.Sleep(2 * leastRest * scrubEvery)
			if got := r.reported.Load(); got != 1 {
				t.Errorf("%s: %d reports, want 1", name, got)
			}
		})
	}
}

func TestScrubberLeavesALogThatGrowsFasterThanItReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRunningLog(t, 0, 1000)
		defer r.dir.Abandon()
		busy, err := r.dir.Open(Name{"a", 0}, [16]byte{2}, LogConfig{Create: true}.WithDefaults()) // it is the first by name
		if err != nil {
			t.Fatal(err)
		}
		r.flipBit(0, 70, 0)
		for range 30 {
			appendAt(t, busy, simNow, 20)
			appendAt(t, busy, simNow, 20)
			time.Sleep(scrubEvery)
		}
		if got := r.reported.Load(); got != 1 {
			t.Errorf("%d reports for the second log, want 1", got)
		}
	})
}
