// SPDX-License-Identifier: Apache-2.0

package producer

import (
	"runtime"
	"slices"
	"testing"

	"gregor/internal/testing/assert"
)

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// The test measures the heap, so it is not parallel.
func TestBytesOfProducers(t *testing.T) {
	for _, c := range []struct{ producers, batches int }{{20_000, 1}, {200_000, 1}, {20_000, Retained}} {
		before := liveHeap()
		table := NewTable()
		for pid := range int64(c.producers) {
			e := newEntry()
			for range c.batches {
				e.add(0, Meta{LastOffset: pid})
			}
			table.put(pid, e)
		}

		measured := liveHeap() - before
		t.Logf("%+v: %d bytes for each", c, measured/int64(c.producers))
		if estimate := table.Bytes(); measured > estimate*6/5 || measured < estimate*3/4 {
			t.Errorf("%+v take %d bytes, want about %d", c, measured, estimate)
		}

		table.Expire(Mark{Offset: int64(c.producers)})
		if left := liveHeap() - before; left > measured/20 {
			t.Errorf("%+v leave %d of %d bytes after their expiry, want next to none", c, left, measured)
		}
		assert.Equal(t, "bytes after the expiry", table.Bytes(), 0)
	}
}

// A follower appends the batches of thousands of producers at a time.
func TestOneUpdateOfManyProducersEqualsManyUpdates(t *testing.T) {
	t.Parallel()
	const producers = 10 * fewPending
	together, apart := NewTable(), NewTable()
	u := together.Prepare(Rules{Origin: Replication})
	for offset := range int64(7 * producers) {
		v := data(t, offset%producers, 0, int32(offset/producers), 1, offset, false)
		assert.NoError(t, u.Add(v))
		assert.NoError(t, appendBatch(t, apart, Client, v))
	}
	assert.Equal(t, "pending producers", len(u.pending), producers)
	together.Apply(u, nil)

	assert.Equal(t, "the tables are equal", slices.Equal(together.AppendFull(nil), apart.AppendFull(nil)), true)
	assert.Equal(t, "room for pending producers that stays", cap(together.update.pending), 0)
	for seq := range int32(7) {
		_, duplicate := together.Duplicate(data(t, 3, 0, seq, 1, 0, false))
		assert.Equal(t, "one of the last five batches is a duplicate", duplicate, seq >= 7-Retained)
	}
}
