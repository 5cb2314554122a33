// SPDX-License-Identifier: Apache-2.0

package balance

import (
	"testing"

	"gregor/internal/testing/assert"
)

func TestProblemsOfALostBroker(t *testing.T) {
	t.Parallel()
	plan := Compute(Cluster{
		Brokers: []Broker{{ID: 1, Rack: "a"}, {ID: 2, Rack: "a"}},
		Partitions: []Partition{
			{Topic: "busy", Replicas: []int32{9}, Busy: true}, {Topic: "elsewhere", Replicas: []int32{1}, Busy: true},
			{Topic: "movable", Replicas: []int32{1, 9}},
		},
	}, Options{RepairOnly: true})

	assert.Equal(t, "the problems", plan.Problems, []Problem{
		{Topic: "busy", Text: "cannot leave broker 9 while it has no leader or is being moved"},
		{Topic: "movable", Text: "may be on fewer racks than before: the rack of the unregistered broker 9 is unknown", Uncertain: true},
	})
}
