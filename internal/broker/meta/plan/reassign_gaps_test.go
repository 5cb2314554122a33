// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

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
		{"a list is not whole", func(env *Env) { env.Vitals[2].MoreIncomplete = true }, true},
		{"a release without vitals", func(env *Env) { delete(env.Vitals, 2) }, false},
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
