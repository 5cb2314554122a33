// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

// The activity report of release 0.4 has neither truncated records, nor open gaps, nor a coordinator's losses.
func TestInspectionCompletesTheReportOfAnEarlierRelease(t *testing.T) {
	s := &Snapshot{At: time.Unix(1, 0)}
	for id := range int32(2) {
		s.Facts.Brokers = append(s.Facts.Brokers, diagnose.Broker{ID: id, Disks: []diagnose.Disk{{}}, Node: activity.Node{Now: s.At}})
	}
	s.AddInspections(map[int32]Inspection{0: {
		Damage: map[client.TopicPartition]extension.LogDamage{
			{Topic: "a"}: {Truncated: [][2]int64{{1, 3}}}, {Topic: "b"}: {Gaps: [][2]int64{{1, 3}}, GapsOpen: true},
		},
		Coordinators: []extension.CoordinatorProblem{{Topic: "c", Losses: 1}, {Topic: "d", Failing: "no disk"}},
	}})

	v, got := s.Verdict(), ""
	for _, c := range v.Causes {
		got += fmt.Sprint(c.Kind, " ", c.Severity, c.Partitions, " ")
	}
	assert.Equal(t, "causes", got,
		"records_truncated problem[a-0] records_missing problem[b-0] coordinator_failed problem[d-0] records_lost warning[c-0] ")
	assert.Equal(t, "unknown", fmt.Sprint(v.Unknown), "[{records [1] no report}]")
}

func TestPartitionsOfSilentBrokerAreUnknown(t *testing.T) {
	both := []int32{1, 2}
	for silent, want := range map[bool]int{false: 0, true: 1} {
		s := &Snapshot{
			Brokers: []Broker{{Broker: diagnose.Broker{ID: 1}}, {Broker: diagnose.Broker{ID: 2, Silent: silent}}},
			Topics:  []*Topic{{Partitions: []Partition{{Assignment: &Assignment{Leader: 1, Replicas: both, ISR: both}}}}},
		}
		notePartitions(s)
		assert.Equal(t, fmt.Sprint("unconfirmed partitions if silent is ", silent), s.Facts.Unconfirmed, want)
	}
}

func TestMovesAreFactsAlthoughNoReplicaIsOutOfSync(t *testing.T) {
	moving := assignments{}.get(1, []int32{1, 7}, []int32{1}, []int32{7})
	s := &Snapshot{Moving: 1, Topics: []*Topic{{Name: "t", Partitions: []Partition{{Assignment: moving}}}}}
	notePartitions(s)
	assert.Equal(t, "moves", fmt.Sprint(s.Facts.Moves), "[{t 0 [7]}]")
}
