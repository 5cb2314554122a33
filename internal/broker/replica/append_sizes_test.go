// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestAppendSizesAreNeverTooLow(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	for _, mostHeld := range []int{3, maxSpans, 20 * maxSpans} {
		var sizes appendSizes
		positions := []int{0} // of each append, which has ten offsets
		for from := 0; from < 5000; {
			for held := 1 + random.IntN(mostHeld); len(positions) <= from+held; {
				last, n := len(positions)-1, 1<<random.IntN(16)
				sizes.add(int64(10*last), int64(10*last+10), n)
				positions = append(positions, positions[last]+n)
			}

			upTo := from + 1 + random.IntN(len(positions)-1-from)
			got, want := sizes.take(int64(10*from), int64(10*upTo)), positions[upTo]-positions[from]
			slack := 0
			if mostHeld > maxSpans { // Each end may be within a merged span.
				slack = 2 * mostHeld << 15 / 16
			}
			if got < want || got > want+slack || len(sizes.spans) > maxSpans {
				t.Fatalf("up to %d appends held: %d bytes and %d spans, want %d bytes", mostHeld, got, len(sizes.spans), want)
			}
			from = upTo
		}
	}
}

func TestUnknownAppendSizesEndAWait(t *testing.T) {
	t.Parallel()
	var sizes appendSizes
	sizes.add(10, 20, 100)
	sizes.add(20, 30, 200)
	sizes.add(30, 30, 50)
	assert.Equal(t, "from before a restart", sizes.take(5, 20), ManyBytes)
	assert.Equal(t, "with an overtaken append", sizes.take(20, 30), 250)

	sizes.add(30, 40, 300)
	sizes.add(30, 35, 70)
	assert.Equal(t, "after a truncation", sizes.take(30, 35), 70)
	assert.Equal(t, "before the append is noted", sizes.take(35, 36), ManyBytes)
}

func TestAMarkerTellsReadersTheBytesOfItsTransaction(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, nil)[0]
	write := func(producer int64, records, bytes int) int {
		b := batch.NewBuilder(batch.None)
		b.SetProducer(producer, 0, 0)
		b.SetTransactional(true)
		for range records {
			b.Append(1, nil, make([]byte, bytes))
		}
		v := built(t, b)
		r, err := p.Append(v, -1, AppendOptions{ExpectedEpoch: NoEpoch, Unguarded: true})
		assert.NoError(t, err)
		assert.NoError(t, p.Wait(t.Context(), r.LastOffset+1, r.LeaderEpoch))
		return len(v)
	}

	large := write(7, 1, 50_000)
	write(8, 1000, 1)
	told := newWoken()
	assert.Equal(t, "the reader waits", p.AwaitReadable(ReadCommitted, 0, 1<<20, told), true)
	_, err := p.Append(batch.EndTxnMarker(batch.Commit, 1, 7, 0, 0), -1, AppendOptions{Origin: FromCoordinator, ExpectedEpoch: NoEpoch})
	assert.NoError(t, err)
	assert.Equal(t, "bytes before the open transaction", <-told, large)
}
