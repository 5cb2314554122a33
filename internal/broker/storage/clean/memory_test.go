// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// The test measures allocations, so it is not parallel.
func TestKeyMapStaysWithinItsBuffer(t *testing.T) {
	const buffer = 8 << 20
	for _, records := range []int64{100_000, 1 << 40} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		m := newKeyMap(buffer, 0.9)
		release := assert.Must(m.reserve(t.Context(), records))
		key := make([]byte, 8)
		var n int64
		for ; n < records && m.put(key, n); n++ {
			binary.BigEndian.PutUint64(key, uint64(n+1))
		}
		runtime.ReadMemStats(&after)

		assert.Equal(t, fmt.Sprintf("keys of %d records that fit", records), n, min(records, buffer/slotSize*9/10))
		assert.Equal(t, "the first key's offset", m.last(make([]byte, 8)), 0)
		if size, most := int64(len(m.slots))*slotSize, min(buffer, 2*records*slotSize); size > most {
			t.Errorf("%d records: the map has %d bytes, want at most %d", records, size, most)
		}
		if heap := after.TotalAlloc - before.TotalAlloc; runtime.GOOS == "linux" && heap > 2<<20 {
			t.Errorf("%d records: %d bytes were allocated on the heap, want at most 2 MiB", records, heap)
		}

		m.clear()
		release()
		assert.Equal(t, "slots of the idle map", len(m.slots), firstSlots)
	}
}

func TestASegmentWithMoreKeysThanFitIsCleanedInPasses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const keys = 10_000
		b := newCleanerTest(t, vfs.NewMem(), 1, storage.LogConfig{}.WithDefaults(), nil)
		l := b.logs[0]
		builder := batch.NewBuilder(batch.None)
		for i := range 2 * keys {
			builder.Append(time.Now().UnixMilli(), fmt.Append(nil, i%keys), []byte("value"))
			if (i+1)%4000 == 0 { // One batch alone has more keys than the map holds.
				assert.Must(l.Append(assert.Must(builder.Bytes()), storage.Append{}))
				builder.Reset()
			}
		}
		assert.NoError(t, l.Roll())
		l.SetHighWatermark(l.End())
		synctest.Wait()

		worker := b.cleaner.NewWorker()
		for passes := 0; worker.Step(t.Context()); passes++ {
			if passes > 20 {
				t.Fatal("the cleaning does not end within 20 passes")
			}
		}

		assert.Equal(t, "checkpoint", b.point(t, 0), l.End())
		records := 0
		for _, v := range batches(t, l) {
			records += int(v.Count())
		}
		assert.Equal(t, "records", records, keys)
	})
}

// abortingLog has one aborted transaction for every second offset.
type abortingLog struct{ Log }

func (abortingLog) Start() int64 { return 0 }

func (abortingLog) Aborted(from, upTo int64) ([]storage.AbortedTxn, error) {
	return make([]storage.AbortedTxn, (upTo-from)/2), nil
}

func TestACleaningTakesABoundedNumberOfAbortedTransactions(t *testing.T) {
	t.Parallel()
	var segments []storage.SegmentInfo
	for i := range int64(10) {
		segments = append(segments, storage.SegmentInfo{Base: i * maxAborted, Next: (i + 1) * maxAborted})
	}
	c := cleaning{log: abortingLog{}, stats: Stats{DirtyRange: DirtyRange{UpTo: 10 * maxAborted}}}

	assert.Equal(t, "aborted transactions", len(assert.Must(c.readAborted(segments))), maxAborted)
	assert.Equal(t, "end of the cleaning", c.stats.UpTo, 2*maxAborted)
}

func TestALargeBatchIsRebuiltOnlyInSpareMemory(t *testing.T) {
	t.Parallel()
	b := batch.NewBuilder(batch.Zstd)
	b.Append(1, []byte("old"), []byte("value"))
	b.Append(1, []byte("large"), make([]byte, 17<<20))
	v := assert.Must(b.Bytes())
	f := filterOf(5, map[string]int64{"large": 1, "old": 5})

	f.spare = func() int64 { return 30 << 20 }
	_, _, err := f.apply(v)
	assert.Equal(t, "the error with 30 MiB", fmt.Sprint(err),
		"the batch at offset 0 needs 34 MiB of free memory to be compacted; raise the memory limit")

	f.spare = func() int64 { return 40 << 20 }
	out, _, err := f.apply(v)
	assert.NoError(t, err)
	assert.Equal(t, "the records that stay with 40 MiB", out.Count(), 1)
}
