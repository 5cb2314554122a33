// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"testing"

	"gregor/internal/testing/assert"
)

func TestPartitionsWithRecordsTakeTurnsAmongIdleOnes(t *testing.T) {
	t.Parallel()
	s := &Session{slots: map[PartitionID]*slot{}}
	for i := range int32(100) {
		x := &slot{id: PartitionID{Index: i}}
		s.slots[x.id], s.order = x, append(s.order, x)
	}

	// Only partitions 0 to 2 have records, and the first of them fills a response.
	var served []int32
	for range 6 {
		for _, x := range s.order {
			if x.id.Index < 3 {
				served = append(served, x.id.Index)
				s.moveServedBack([]Fetched{{ID: x.id, Bytes: 1}, {ID: PartitionID{Index: 50}}})
				break
			}
		}
	}
	assert.Equal(t, "partitions served", served, []int32{0, 1, 2, 0, 1, 2})
	assert.Equal(t, "partitions of the session", len(s.order), 100)
}
