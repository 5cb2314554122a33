// SPDX-License-Identifier: Apache-2.0

package pace

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestTheSlowestReaderIsKnownWithoutItsName(t *testing.T) {
	rng, now := seeds.Random(t), time.Unix(0, 0)
	placeOf := func(offset int64) Place { return Place{offset / 10 * 10, offset % 10} }
	for count := 1; count <= 2*mostReaders; count++ {
		var readers Readers
		offsets := make([]int64, count)
		read := func(i int) {
			next := offsets[i] + 1 + rng.Int64N(3)
			readers.NoteRead(now, offsets[i], next, placeOf(next))
			offsets[i] = next
		}
		for i := range offsets {
			read(i)
		}

		for range 100 {
			read(rng.IntN(count))
			slowest, name := slices.Min(offsets), fmt.Sprint("readers at ", offsets)
			assert.Equal(t, name+": behind the next offset", readers.AnyBefore(now, placeOf(slowest+1), 0), true)
			assert.Equal(t, name+": behind the slowest", readers.AnyBefore(now, placeOf(slowest), 0), count >= mostReaders)
		}
		assert.Equal(t, "remembered readers", len(readers.recent), min(count, mostReaders))
		assert.Equal(t, "an expired reader is behind", readers.AnyBefore(now.Add(ReaderLifetime), placeOf(1000), 0), false)
	}
}

func TestAPausedReaderHasNoSlack(t *testing.T) {
	const reached = 100
	slack, now := 1+seeds.Random(t).Int64N(1<<20), time.Unix(0, 0)
	var readers Readers
	readers.NoteRead(now, 0, 1, Place{Byte: reached})
	isBehind := func(after time.Duration, lacks int64) bool {
		return readers.AnyBefore(now.Add(after), Place{Byte: reached + lacks}, slack)
	}

	assert.Equal(t, "an active reader within the slack", isBehind(PausedAfter-1, slack), false)
	assert.Equal(t, "an active reader beyond the slack", isBehind(PausedAfter-1, slack+1), true)
	assert.Equal(t, "a paused reader that lacks nothing", isBehind(PausedAfter, 0), false)
	assert.Equal(t, "a paused reader that lacks a byte", isBehind(PausedAfter, 1), true)
}
