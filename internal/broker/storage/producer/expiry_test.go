// SPDX-License-Identifier: Apache-2.0

package producer

import (
	"math/rand/v2"
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/testing/assert"
)

func TestATimelineIsNeverEarlyAndHardlyLate(t *testing.T) {
	t.Parallel()
	const age, round = 3200, 10
	random := rand.New(rand.NewPCG(5, 6))
	var timeline Timeline
	var appended []int64 // has the time of each offset
	for now := int64(1); now < 10*age; now += round {
		for range max(random.IntN(6)-3, 0) {
			appended = append(appended, now)
		}
		timeline.Advance(int64(len(appended)), steady.At(time.UnixMilli(now)), age)
		if random.IntN(50) == 0 {
			timeline, _ = ParseTimeline(timeline.AppendTo(nil))
		}

		for offset, at := range appended {
			expired := int64(offset) < timeline.Expired.Offset
			if (expired && now-at < age) || (!expired && now-at > age+2*age/marksPerAge) {
				t.Fatalf("offset %d has expired = %v after %d ms, want it to expire after %d", offset, expired, now-at, age)
			}
		}
		if len(timeline.marks) > marksPerAge+2 {
			t.Fatalf("%d marks, want at most %d", len(timeline.marks), marksPerAge+2)
		}
	}
}

func TestMarksOfAClockThatWasAheadExpireToo(t *testing.T) {
	t.Parallel()
	var timeline Timeline
	timeline.Advance(5, steady.At(time.UnixMilli(1_000_000)), 100)
	for _, c := range []struct{ now, want int64 }{{1000, 0}, {1099, 0}, {1100, 5}} {
		timeline.Advance(5, steady.At(time.UnixMilli(c.now)), 100)
		assert.Equal(t, "the expired offsets", timeline.Expired.Offset, c.want)
	}
}

func TestTransactionsKeepTheirProducer(t *testing.T) {
	t.Parallel()
	table := NewTable()
	assert.NoError(t, appendBatch(t, table, Replication, data(t, 1, 0, 0, 1, 0, true)))
	assert.Equal(t, "expired with an open transaction", table.Expire(Mark{Offset: 5}), 0)
	assert.NoError(t, appendBatch(t, table, Replication, marker(t, 1, 0, 4, 9)))
	assert.Equal(t, "expired below its marker", table.Expire(Mark{Offset: 9}), 0)

	markerTime := table.States()[0].LastTimestamp
	assert.NoError(t, table.Load(table.AppendSnapshot(nil)))
	assert.Equal(t, "expired from a snapshot before its marker's time", table.Expire(Mark{9, markerTime - 1}), 0)
	assert.Equal(t, "expired from a snapshot at its marker's time", table.Expire(Mark{9, markerTime}), 1)
}
