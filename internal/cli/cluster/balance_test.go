// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"testing"

	"gregor/internal/balance"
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
