// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/client"
	"gregor/internal/client/reassign"
	"gregor/internal/diagnose"
	"gregor/internal/testing/assert"
)

func fourBrokersWith(replicas ...int32) *clusterView {
	v := newClusterView()
	v.Voters = []int32{0, 1, 2}
	v.Brokers = []brokerView{{ID: 0}, {ID: 1}, {ID: 2}, {ID: 3}}
	v.Partitions = []partitionView{{TopicPartition: client.TopicPartition{Topic: "t"}, Replicas: replicas, ISR: replicas}}
	return v
}

func TestDrainSteps(t *testing.T) {
	v := fourBrokersWith(0, 1, 3)
	assert.Equal(t, "without a surplus", v.nextDrainStep(4), drainStep{done: true})
	assert.Equal(t, "at first", v.nextDrainStep(3), drainStep{mark: []int32{3}})

	v.draining[3] = true
	assert.Equal(t, "the move", v.nextDrainStep(3).moves[0].To, []int32{0, 1, 2})

	v.Moving = map[client.TopicPartition]reassign.Ongoing{{Topic: "t"}: {}}
	assert.Equal(t, "while it moves", v.nextDrainStep(3), drainStep{wait: true})

	v.Partitions[0].Replicas = []int32{0, 1, 2}
	assert.Equal(t, "at last", v.nextDrainStep(3), drainStep{done: true})
}

func TestDrainRefusals(t *testing.T) {
	offline := fourBrokersWith(3)
	offline.Partitions[0].Leader = -1
	for name, step := range map[string]drainStep{
		"a voter":         fourBrokersWith(0).nextDrainStep(2),
		"too few brokers": fourBrokersWith(0, 1, 2, 3).nextDrainStep(3),
		"no leader":       offline.nextDrainStep(3),
	} {
		if step.refusal == nil {
			t.Errorf("%s: got %+v, want a refusal", name, step)
		}
	}
}

func TestOnlyEmptyStoppedBrokersAreRemoved(t *testing.T) {
	v := fourBrokersWith(0)
	assert.Equal(t, "while it runs", fmt.Sprint(v.removable(3), v.checkSize(3)), "[] broker 3 has not stopped")

	v.Brokers[3].Fenced = true
	assert.Equal(t, "when it has stopped", fmt.Sprint(v.removable(3), v.checkSize(3)), "[3] <nil>")
	assert.Equal(t, "if it should run", fmt.Sprint(v.removable(4), v.checkSize(4)), "[] broker 3 is not up")

	v.Partitions[0].Replicas = []int32{0, 3}
	assert.Equal(t, "with replicas", fmt.Sprint(v.removable(3), v.checkSize(3)), "[] broker 3 still has replicas: start it again, and drain it")
}

func TestStoppedControllerHoldsUpAnUpdate(t *testing.T) {
	now := time.Now()
	v := newClusterView()
	v.quorum.Voters = []diagnose.Replica{{ID: 0, LastFetch: now}, {ID: 1, LastFetch: now}, {ID: 2, LastFetch: now.Add(-time.Minute)}}
	assert.Equal(t, "the check", fmt.Sprint(v.checkVotersPresent(now)), "controller 2 does not answer")
}
