// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestAReassignmentRemovesNoReplicaWhileAnotherMayNeedItsRecords(t *testing.T) {
	t.Parallel()
	gapsIn := func(broker, partition int32) func(*Env) {
		return func(env *Env) {
			env.Vitals[broker].Incomplete = []IncompleteReplica{{Topic: meta.UUID{15: 9}, Partition: partition}}
		}
	}
	damageIn := func(partition int32, final bool, brokers ...int32) func(*Env) {
		return func(env *Env) {
			for _, b := range brokers {
				env.Vitals[b].Damaged = []DamagedReplica{{Topic: meta.UUID{15: 9}, Partition: partition, Final: final && b == 1}}
			}
		}
	}
	for _, c := range []struct {
		name   string
		change func(*Env)
		waits  bool
	}{
		{"no gaps", func(*Env) {}, false},
		{"the leader has gaps", gapsIn(1, 0), true},
		{"a follower has gaps", gapsIn(2, 0), true},
		{"the removed replica has gaps", gapsIn(3, 0), false},
		{"another partition has gaps", gapsIn(1, 1), false},
		{"the leader has damage", damageIn(0, false, 1), true},
		{"a follower has damage", damageIn(0, false, 2), true},
		{"the removed replica has damage", damageIn(0, false, 3), false},
		{"another partition has damage", damageIn(1, false, 1), false},
		{"no replica has the damaged records", damageIn(0, true, 1, 2, 3), false},
		{"a list is not whole", func(env *Env) { env.Vitals[2].MoreIncomplete = true }, true},
		{"a broker has not reported yet", func(env *Env) { delete(env.Vitals, 2) }, false},
		{"a new controller", func(env *Env) { env.Vitals, env.Unreported = nil, func(int32) bool { return true } }, true},
	} {
		env, asked := reporting(), false
		env.ReassignmentWaits = func() { asked = true }
		c.change(&env)
		img := onThreeBrokers(t, 2, 1, 2, 3)
		records, _ := AlterReassignments(img, reassignRequest("t", 0, []int32{1, 2}), env)
		img = with(t, img, records...)
		assert.Equal(t, c.name+": broker 3 has its replica", img.Partition("t", 0).HasReplica(3), c.waits)
		assert.Equal(t, c.name+": a later decision is asked for", asked, c.waits)

		asked = false
		records, _ = FinishReassignments(img, 10, env)
		assert.Equal(t, c.name+": changes while the reports stay", len(records), 0)
		assert.Equal(t, c.name+": a further decision is asked for", asked, c.waits)

		records, _ = FinishReassignments(img, 10, reporting())
		assert.Equal(t, c.name+": replicas after the repair", with(t, img, records...).Partition("t", 0).Replicas, []int32{1, 2})

		unregistered := with(t, img, meta.RemoveBrokerRecord{ID: 3})
		records, _ = FinishReassignments(unregistered, 10, env)
		assert.Equal(t, c.name+": replicas without broker 3", with(t, unregistered, records...).Partition("t", 0).Replicas, []int32{1, 2})
	}
}

func TestACancellationRemovesNoReplicaForWhichARepairWaits(t *testing.T) {
	t.Parallel()
	img := onThreeBrokers(t, 1, 1, 2, 3)
	moving := *img.Partition("t", 0)
	moving.ISR, moving.Adding, moving.Removing = []int32{1}, []int32{2, 3}, []int32{1}
	img = with(t, img, meta.PartitionRecord{Topic: meta.UUID{15: 9}, Partition: moving})
	awaiting := func(brokers ...int32) Env {
		env := reporting()
		env.Vitals[1].Damaged = []DamagedReplica{{Topic: meta.UUID{15: 9}, Awaited: brokers}}
		return env
	}
	cancel := func(img *meta.Image, env Env) int16 {
		_, resp := AlterReassignments(img, reassignRequest("t", 0, nil), env)
		return resp.Topics[0].Partitions[0].ErrorCode
	}
	assert.Equal(t, "while broker 2 is awaited", cancel(img, awaiting(2)), kerr.InvalidReplicaAssignment.Code)
	assert.Equal(t, "when all have answered", cancel(img, awaiting()), 0)
	assert.Equal(t, "when broker 2 is unregistered", cancel(with(t, img, meta.RemoveBrokerRecord{ID: 2}), awaiting(2)), 0)

	down := *img.Broker(3)
	down.Fenced = true
	img = with(t, img, meta.BrokerRecord{Broker: down})
	for awaited, want := range map[int32][]int32{2: {1, 2, 3}, 3: {1}} {
		records := assert.Must(UnregisterBroker(img, 3, awaiting(awaited)))
		assert.Equal(t, "replicas after unregistering broker 3", with(t, img, records...).Partition("t", 0).Replicas, want)
	}
}
