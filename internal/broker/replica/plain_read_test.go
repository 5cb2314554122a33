// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func batchWithValueOf(size int) batch.View {
	b := batch.NewBuilder(batch.None)
	b.Append(time.Now().UnixMilli(), nil, make([]byte, size))
	return assert.Must(b.Bytes())
}

func baseOffsetsIn(s storage.Slice) (offsets []int64) {
	for bytes := assert.Must(slurp(s)); len(bytes) > 0; {
		v, rest := intactBatch(bytes)
		offsets, bytes = append(offsets, v.BaseOffset()), rest
	}
	return offsets
}

func TestPlainReadsReturnOnlyRecordsAndBarriers(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, vfs.NewMem(), 1)
		defer w.stop()
		p := w.topic(1, "t", 1, func(*TopicConfig) {})[0]
		omitted := []batch.View{
			batch.Filler(0, 2), missing.NewLosslessFiller(0, 3), missing.NewMarker(missing.Between(0, 1), 0),
		}
		var records []int64
		for i := range 60 {
			v := slices.Clone(omitted[random.IntN(len(omitted))])
			if i == 57 || (i < 57 && random.IntN(2) == 0) {
				v = batchWithValueOf(random.IntN(2 * smallBatch))
				if i == 57 || random.IntN(4) == 0 {
					v = batch.Barrier(time.Now().UnixMilli(), random.IntN(2) == 0)
				}
				records = append(records, p.LogEnd())
			}
			v.SetBaseOffset(p.LogEnd())
			assert.NoError(t, p.appendForeign(p.Log(), 0, v))
			if i < 57 && random.IntN(6) == 0 {
				assert.NoError(t, p.Log().Roll())
			}
		}
		assert.NoError(t, p.Log().Flush())
		time.Sleep(time.Minute)

		for from := range p.LogEnd() + 1 {
			r := readRequest(from, []Isolation{ReadUncommitted, ReadCommitted}[random.IntN(2)])
			r.Plain, r.MinOne, r.MaxBytes = true, true, 1<<random.IntN(18)
			got := []int64{}
			res := assert.Must(p.ReadPastEmptyBatches(r))
			for ; res.Slice.N > 0; res = assert.Must(p.ReadPastEmptyBatches(r)) {
				offsets := baseOffsetsIn(res.Slice)
				assert.Equal(t, "the response keeps its limit", len(offsets) == 1 || res.Slice.N <= r.MaxBytes, true)
				assert.Equal(t, "the high watermark is above all records", res.HighWatermark > slices.Max(records), true)
				got = append(got, offsets...)
				r.From = slices.Max(offsets) + 1
			}

			first, _ := slices.BinarySearch(records, from)
			assert.Equal(t, fmt.Sprintf("batches from %d with a limit of %d", from, r.MaxBytes), got, records[first:])
			assert.Equal(t, "the high watermark of the empty response", res.HighWatermark, r.From)
			assert.Equal(t, "the offset at which the request waits", res.Bound, p.LogEnd())
		}

		last := readRequest(slices.Max(records), ReadUncommitted)
		last.Plain = true
		res := assert.Must(p.ReadPastEmptyBatches(last))
		releaseSlice(res.Slice)
		assert.Equal(t, "the high watermark beside the last record", res.HighWatermark, last.From+1)
		assert.Equal(t, "the read is shortened", res.Shortened, true)
	})
}

func TestAPlainReadCopiesLittle(t *testing.T) {
	t.Parallel()
	const filler, third = 0, maxPlainCopy / 3
	for name, c := range map[string]struct {
		sizes              []int
		want               []int64
		isCopy, isComplete bool
	}{
		"an ordinary log":      {[]int{third, third, third, third}, []int64{0, 1, 2, 3}, false, true},
		"fillers at both ends": {[]int{filler, maxPlainCopy, 1, filler}, []int64{1, 2}, false, true},
		"a filler in between":  {[]int{1, filler, 1, 1}, []int64{0, 2, 3}, true, true},
		"a large first part":   {[]int{maxPlainCopy, filler, 1}, []int64{0}, false, false},
		"a large second part":  {[]int{third, filler, third, third, 1}, []int64{0, 2}, true, false},
	} {
		releases := 0
		read := Read{Slice: storage.Slice{Release: func() { releases++ }}}
		for offset, size := range c.sizes {
			v := batch.Filler(0, 1)
			if size != filler {
				v = batchWithValueOf(size)
			}
			v.SetBaseOffset(int64(offset))
			read.Slice.Bytes = append(read.Slice.Bytes, v...)
			read.Slice.N += len(v)
		}

		runs, isComplete, err := plainRuns(read.Slice)
		assert.NoError(t, err)
		got := assert.Must(read.withOnly(runs))
		assert.Equal(t, name, baseOffsetsIn(got.Slice), c.want)
		assert.Equal(t, name+": is a copy", got.Joined, c.isCopy)
		assert.Equal(t, name+": is complete", isComplete, c.isComplete)
		assert.Equal(t, name+": releases", releases, 1)
	}
}
