// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func leaderless(t *testing.T, elr, lastELR []int32) *meta.Image {
	return changedTrio(t, func(p *meta.Partition) {
		loseLeader(p)
		p.ELR, p.LastELR = elr, lastELR
	})
}

// The last leader may have lost records that the eligible replica has (R6).
func TestTheLastLeaderWaitsForAnEligibleReplica(t *testing.T) {
	t.Parallel()
	img := leaderless(t, []int32{3}, []int32{1})
	img = with(t, img, fence(img, 3))
	e := (&reportedLogs{ends: map[int32]*LogEnd{1: shortLog, 2: shortLog}}).env("false")

	assert.Equal(t, "the leader while broker 3 is down", afterLoss(img, e, 1, LostEnd).Leader, meta.NoLeader)
}

// With min.insync.replicas=1 the new leader commits alone, so the other replicas soon lack committed records (R2).
func TestALeaderThatCommitsAloneLeavesNoReplicaEligible(t *testing.T) {
	t.Parallel()
	img := leaderless(t, []int32{2, 3}, []int32{1})
	says(t, "after the election", afterPostponed(t, img, new(reportedLogs).env("false")), "leader 2 epoch 7.10 isr [2] elr [] last []")
}

func TestNoElectionChoosesABrokerWithoutARecentHeartbeat(t *testing.T) {
	t.Parallel()
	logs := &reportedLogs{ends: map[int32]*LogEnd{1: shortLog, 2: longLog, 3: shortLog}}
	for _, c := range []struct {
		name, unclean string
		img           *meta.Image
		want          int32
	}{
		{"an election of an eligible replica", "false", leaderless(t, []int32{2, 3}, nil), 3},
		{"an unclean election", "true", leaderless(t, nil, nil), meta.NoLeader},
		{"an election after a takeover", "false", takenOver(t, 1, 2, 3), meta.NoLeader},
	} {
		e := logs.env(c.unclean)
		assert.Equal(t, c.name, afterPostponed(t, c.img, e).Partition("trio", 0).Leader, 2)

		e.RecentlyHeard = func(id int32) bool { return id != 2 }
		assert.Equal(t, c.name+" while broker 2 is silent", afterPostponed(t, c.img, e).Partition("trio", 0).Leader, c.want)
	}
}

func TestAChosenSuccessorLeadsOnlyIfItIsInSync(t *testing.T) {
	t.Parallel()
	img := changedTrio(t, func(p *meta.Partition) { p.ISR = []int32{1, 2} })
	old := img.Partition("trio", 0)
	for successor, want := range map[int32]int32{2: 2, 3: 1} {
		target := *old
		target.Leader = successor
		next, _ := (&partitionChange{img: img, env: new(env())}).decide(img.Topic("trio"), 0, old, target, chosen)
		assert.Equal(t, "the leader if the successor is broker "+itoa(successor), next.Leader, want)
	}
}
