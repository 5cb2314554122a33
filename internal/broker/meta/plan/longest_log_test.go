// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func takenOver(t *testing.T, candidates ...int32) *meta.Image {
	return changedTrio(t, func(p *meta.Partition) {
		loseLeader(p)
		p.LastELR = candidates
	})
}

func TestAfterATakeoverTheCandidateWithTheBestLogLeads(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name       string
		candidates []int32
		ends       map[int32]*LogEnd
		want       int32
	}{
		{"the first was shortened", []int32{1, 2, 3}, map[int32]*LogEnd{1: shortLog, 2: longLog, 3: longLog}, 2},
		{"the first has diverged", []int32{1, 2, 3}, map[int32]*LogEnd{1: longLog, 2: longLog, 3: newerLog}, 3},
		{"all are equal", []int32{3, 2, 1}, map[int32]*LogEnd{1: longLog, 2: longLog, 3: longLog}, 1},
		{"a replica was out of sync", []int32{2, 3}, map[int32]*LogEnd{1: newerLog, 2: shortLog, 3: longLog}, 3},
		{"one never answers", []int32{1, 2, 3}, map[int32]*LogEnd{1: longLog, 2: longLog}, meta.NoLeader},
	} {
		logs := &reportedLogs{ends: c.ends, overdue: true}
		p := afterPostponed(t, takenOver(t, c.candidates...), logs.env("true")).Partition("trio", 0)
		assert.Equal(t, "the leader if "+c.name, p.Leader, c.want)
		assert.Equal(t, "an unclean election if "+c.name, p.Recovering, false)
	}
}

func TestOnlyAnOperatorEndsTheWaitForAStoppedCandidate(t *testing.T) {
	t.Parallel()
	img := takenOver(t, 1, 2, 3)
	stopped := *img.Broker(3)
	stopped.Fenced = true
	img = with(t, img, meta.BrokerRecord{Broker: stopped})
	e := (&reportedLogs{ends: map[int32]*LogEnd{1: shortLog, 2: longLog}}).env("true")

	says(t, "while broker 3 is stopped", afterPostponed(t, img, e), "leader -1 epoch 6.9 isr [] elr [] last [1 2 3]")
	img, _ = requestUnclean(t, img, e)
	says(t, "after an unclean election", img, "leader 2 epoch 7.10 isr [2] elr [] last []")
}

func TestACandidateThatLostItsWholeLogIsNotAwaited(t *testing.T) {
	t.Parallel()
	img := takenOver(t, 1, 2, 3)
	e := (&reportedLogs{ends: map[int32]*LogEnd{1: shortLog, 2: longLog}}).env("false")

	assert.Equal(t, "the leader after the loss of a whole log", afterLoss(img, e, 3, LostAll).Leader, 2)
	assert.Equal(t, "the leader after the loss of a log's end", afterLoss(img, e, 3, LostEnd).Leader, meta.NoLeader)
}

// afterLoss returns the partition of the topic trio after the decision that learns of a replica's loss.
func afterLoss(img *meta.Image, e Env, replica int32, loss Loss) meta.Partition {
	losses := map[int32]Loss{replica: loss}
	s := &partitionChange{img: img, env: &e, lost: func(_ meta.UUID, _, r int32) Loss { return losses[r] }}
	old := img.Partition("trio", 0)
	next, _ := s.decide(img.Topic("trio"), 0, old, *old, online)
	return next
}
