// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"testing"

	"gregor/internal/testing/assert"
)

func TestOnlyANewerLeadershipReplacesABroker(t *testing.T) {
	t.Parallel()
	id := UUID{9}
	p := Partition{Replicas: []int32{1, 2}, Dirs: make([]UUID, 2), ISR: []int32{1, 2}, Leader: 1, LeaderEpoch: 5}
	img, _, err := Empty().With([]Record{TopicRecord{Name: "t", ID: id}, PartitionRecord{Topic: id, Partition: p}})
	assert.NoError(t, err)

	newer := Leadership{Topic: id, Leader: 2, LeaderEpoch: 6, ISR: []int32{2}}
	assert.Equal(t, "the leader", img.WithSuccessors(1, []Leadership{newer}).Partition("t", 0).Leader, 2)
	assert.Equal(t, "whether a follower's metadata is unchanged", img.WithSuccessors(2, []Leadership{newer}) == img, true)
	for name, l := range map[string]Leadership{
		"the same epoch":       {Topic: id, Leader: 2, LeaderEpoch: 5},
		"the broker itself":    {Topic: id, Leader: 1, LeaderEpoch: 6},
		"an unknown topic":     {Topic: UUID{8}, Leader: 2, LeaderEpoch: 6},
		"an unknown partition": {Topic: id, Partition: -1, Leader: 2, LeaderEpoch: 6},
	} {
		assert.Equal(t, "whether the metadata is unchanged by "+name, img.WithSuccessors(1, []Leadership{l}) == img, true)
	}
}
