// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"io"
	"testing"
	"time"

	"gregor/internal/balance"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/reassign"
	"gregor/internal/testing/assert"
)

// Kafka and earlier releases keep a move when its destination is unregistered.
func TestPlanReplacesAMoveToALostBroker(t *testing.T) {
	v := fourBrokersWith(0, 9, 1)
	v.Moving = map[client.TopicPartition]reassign.Ongoing{
		{Topic: "t"}: {Replicas: []int32{0, 9, 1}, AddingReplicas: []int32{9}, RemovingReplicas: []int32{1}},
	}
	assert.Equal(t, "the moves to wait for", len(v.movesThatCanEnd()), 0)
	assert.Equal(t, "the plan", v.planMoves(nil, nil, balance.Options{}).Moves,
		[]balance.Move{{Topic: "t", From: []int32{0, 9}, To: []int32{0, 1}}})
}

func TestPlanKeepsNoUnregisteredBrokerInATarget(t *testing.T) {
	plan := fourBrokersWith(8, 9, 0, 1, 2).planMoves(nil, nil, balance.Options{})
	assert.Equal(t, "the number of moves", len(plan.Moves), 0)
	assert.Equal(t, "the problem", plan.Problems[0].Text, "no broker is left to take the replica of broker 9")
}

func TestExecuteWaitsForALeaderThatIsAboutToBeElected(t *testing.T) {
	for _, c := range []struct {
		name                   string
		leader                 int32
		isr, eligible, offline []int32
		want                   bool
	}{
		{"a leader", 0, []int32{0}, nil, nil, false},
		{"a member of the ISR is up", -1, []int32{9, 0}, nil, nil, true},
		{"the metadata still name the lost leader", 9, []int32{9, 0}, nil, nil, true},
		{"an eligible replica is up", -1, nil, []int32{0}, nil, true},
		{"its directory is offline", -1, nil, []int32{0}, []int32{0}, false},
		{"only the lost broker has all records", -1, nil, []int32{9}, nil, false},
	} {
		v := fourBrokersWith(9, 0)
		p := &v.Partitions[0]
		p.Leader, p.ISR, p.Eligible, p.Offline = c.leader, c.isr, c.eligible, c.offline
		task, now := &balanceTask{c: &command.Connection{Env: &command.Env{Err: io.Discard}}}, time.Unix(1e9, 0)
		assert.Equal(t, c.name, task.waitsForElections(v, now), c.want)
		assert.Equal(t, c.name+", much later", task.waitsForElections(v, now.Add(electionPatience)), false)
	}
}
