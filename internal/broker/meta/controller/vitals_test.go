// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/diagnose/condition"
	"gregor/internal/testing/assert"
)

func TestANewControllerEndsAReassignmentOnceNoGapsAreReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		topic, both := meta.UUID{15: 9}, []int32{1, 2}
		c := New(Config{})
		m := NewMembers(c, MembersConfig{Session: time.Hour})
		log := newFakeLog(c, 1)
		var err error
		log.img, _, err = brokersOf(t, meta.Broker{ID: 1, Epoch: 11}, meta.Broker{ID: 2, Epoch: 12}).With([]meta.Record{
			meta.ClusterRecord{ID: "c"},
			meta.TopicRecord{Name: "t", ID: topic},
			meta.PartitionRecord{Topic: topic, Partition: meta.Partition{
				Replicas: both, Dirs: make([]meta.UUID, 2), ISR: both, Leader: 1, Removing: []int32{2},
			}},
		})
		assert.NoError(t, err)
		c.Start(log)
		m.Start()
		defer m.Close()
		defer c.Close()
		log.lead()

		replicasAfter := func(vitals *plan.Vitals) []int32 {
			if vitals != nil {
				submit(c, func(img *meta.Image) ([]meta.Record, error) {
					records, _, err := m.Heartbeat(img, plan.HeartbeatRequest{Broker: 1, Epoch: 11, Applied: 11, Vitals: vitals})
					return records, err
				})
			}
			time.Sleep(3 * giveWayInterval)
			log.commit()
			return log.img.Partition("t", 0).Replicas
		}
		assert.Equal(t, "before a heartbeat", replicasAfter(nil), both)
		assert.Equal(t, "with gaps", replicasAfter(&plan.Vitals{Incomplete: []plan.IncompleteReplica{{Topic: topic}}}), both)
		assert.Equal(t, "after the repair", replicasAfter(&plan.Vitals{}), []int32{1})
	})
}

func TestVitalsAreCheckedAtTheNextTickIfABrokerGivesWayEarly(t *testing.T) {
	t.Parallel()
	for _, isEarly := range []bool{true, false} {
		m := NewMembers(&Controller{}, MembersConfig{Session: time.Second})
		m.givingWay = true // No decision is queued.
		began := time.Now()
		m.checkVitals(began)

		slow := condition.Condition{Kind: condition.DiskSlow, GivesWay: !isEarly, GivesWayEarly: isEarly}
		m.noteVitals(plan.HeartbeatRequest{Broker: 1, Vitals: &plan.Vitals{Conditions: []condition.Condition{slow}}}, began)
		m.checkVitals(began.Add(tickInterval))
		assert.Equal(t, "whether the vitals were checked again", m.vitalsCheckedAt.After(began), isEarly)
		m.stop()
	}
}
