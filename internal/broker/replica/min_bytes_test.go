// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"
	"time"

	"gregor/internal/broker/storage"
	"gregor/internal/testing/assert"
)

func TestWhatAFetchStillWaitsFor(t *testing.T) {
	t.Parallel()
	const from, limit, minBytes = 5, 500, 1000
	some := storage.Slice{N: 100, First: from, Next: 7}
	all, none := Read{Slice: some, Bound: 7}, Read{Bound: 9}
	for name, c := range map[string]struct {
		reads []Read
		want  int
	}{
		"all that is readable":       {[]Read{all, all}, 800},
		"an open transaction":        {[]Read{all, {Bound: from, HighWatermark: 9}}, 900},
		"a throttled partition":      {[]Read{all, {Bound: 9, Rest: time.Second}}, 900},
		"no record at all":           {[]Read{none}, 1000},
		"the end of a segment":       {[]Read{{Slice: some, Bound: 9}}, 0},
		"the end of a download":      {[]Read{{Slice: some, Bound: 7, Cold: true}}, 0},
		"omitted batches":            {[]Read{{Slice: some, Bound: 7, Shortened: true}}, 0},
		"a partition without room":   {[]Read{none, all}, 0},
		"just the partition's limit": {[]Read{{Slice: storage.Slice{N: limit, Next: 7}, Bound: 7}}, 0},
	} {
		var tally Tally
		for _, r := range c.reads {
			tally.Add(&r, from, limit)
		}
		assert.Equal(t, name, tally.Missing(minBytes), c.want)
	}
}

func TestBytesThatFillTheRoomEndTheWait(t *testing.T) {
	t.Parallel()
	room := Room(100)
	told := []int{room.Fill(60), room.Fill(0), room.Fill(40), room.Fill(0), room.Fill(1)}
	assert.Equal(t, "told", told, []int{60, 0, ManyBytes, 0, ManyBytes})
}
