// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"testing"

	"gregor/internal/balance"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestUnregisterEndsTheDrain(t *testing.T) {
	t.Parallel()
	img := cluster(t, 2)
	for _, id := range []string{"1", "2"} {
		broker := meta.Resource{Type: meta.BrokerResource, Name: id}
		img = with(t, img, meta.ConfigRecord{Resource: broker, Key: setDrain, Value: new("true")})
	}
	img = with(t, img, fence(img, 1))

	img = with(t, img, assert.Must(UnregisterBroker(img, 1, env()))...)
	assert.Equal(t, "the unregistered broker is drained", Draining(img, 1), false)
	assert.Equal(t, "the other broker is drained", Draining(img, 2), true)
}

func TestUnregisterRemovesTheRates(t *testing.T) {
	t.Parallel()
	img := with(t, cluster(t, 2), meta.ConfigRecord{Resource: brokerResource(2), Key: balance.LeaderRate, Value: new("1")})
	img = with(t, img, fence(img, 2))

	img = with(t, img, assert.Must(UnregisterBroker(img, 2, env()))...)
	assert.Equal(t, "the number of its settings", len(img.Settings(meta.BrokerResource, "2")), 0)
}

func TestUnregisterEndsTheMovesThatWaitForTheBroker(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name        string
		target, isr []int32 // of a partition that was on 1 and 2
		lost        int32
		want        string // replicas, adding and removing
	}{
		{"a move to it", []int32{1, 3}, []int32{2, 1}, 3, "[1 2] [] []"},
		{"a move to it and another", []int32{3, 4}, []int32{2, 1, 4}, 3, "[1 2] [] []"},
		{"a higher factor", []int32{1, 2, 3}, []int32{2, 1}, 3, "[1 2] [] []"},
		{"a move away from it", []int32{2, 3}, []int32{2}, 1, "[2 3 1] [3] [1]"},
		{"a move beside it", []int32{1, 3}, []int32{2}, 1, "[1 3 2] [3] [2]"},
		{"only an added replica has all records", []int32{3, 4}, []int32{4}, 3, "[3 4 1 2] [3 4] [1 2]"},
	} {
		img, _ := reassign(t, cluster(t, 4), "wide", 0, c.target)
		img = joinISR(t, img, "wide", 0, c.isr...)
		img = with(t, img, fence(img, c.lost))

		p := with(t, img, assert.Must(UnregisterBroker(img, c.lost, env()))...).Partition("wide", 0)
		assert.Equal(t, c.name, fmt.Sprint(p.Replicas, p.Adding, p.Removing), c.want)
		assert.Equal(t, c.name+": the leader is in sync", p.InSync(p.Leader), true)
	}
}

func TestMoveFromTheOnlyReplicaEndsAfterAnUncleanElection(t *testing.T) {
	t.Parallel()
	unregister := func(img *meta.Image) *meta.Image {
		return with(t, img, assert.Must(UnregisterBroker(img, 1, env()))...)
	}
	elect := func(img *meta.Image) *meta.Image {
		return with(t, img, assert.Must(electOne(img, new(env()), "old", 0, unclean)))
	}
	img := cluster(t, 2)
	img, _ = reassign(t, with(t, img, FenceBrokers(img, []int32{1}, env())...), "old", 0, []int32{2})

	assert.Equal(t, "the replicas while the broker may return", elect(img).Partition("old", 0).Replicas, []int32{2, 1})
	assert.Equal(t, "the replicas if the election comes first", unregister(elect(img)).Partition("old", 0).Replicas, []int32{2})
	assert.Equal(t, "the replicas if it comes last", elect(unregister(img)).Partition("old", 0).Replicas, []int32{2})
}
