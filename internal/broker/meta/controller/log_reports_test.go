// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"testing"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/testing/assert"
)

// askedBroker is a broker that has a question about a partition without a leader.
type askedBroker struct {
	*logReports
	time   time.Time
	broker *meta.Broker
	at     plan.PartitionAtEpoch
}

func newAskedBroker() *askedBroker {
	a := &askedBroker{time: time.Unix(1e9, 0), broker: &meta.Broker{ID: 1, Epoch: 11}}
	a.at = plan.PartitionAtEpoch{Topic: meta.UUID{15: 9}, Epoch: 6}
	a.logReports = newLogReports(2*time.Second, func() time.Time { return a.time })
	a.End(a.broker, a.at)
	return a
}

func (a *askedBroker) image(t *testing.T, leader, epoch int32) *meta.Image {
	img, _, err := meta.Empty().With([]meta.Record{
		meta.ClusterRecord{ID: "c"}, meta.BrokerRecord{Broker: *a.broker}, meta.TopicRecord{Name: "t", ID: a.at.Topic},
		meta.PartitionRecord{Topic: a.at.Topic, Partition: meta.Partition{
			Replicas: []int32{1}, Dirs: make([]meta.UUID, 1), ISR: []int32{1}, Leader: leader, LeaderEpoch: epoch,
		}},
	})
	assert.NoError(t, err)
	return img
}

func (a *askedBroker) answer(at plan.PartitionAtEpoch) (isNews bool) {
	return a.note(a.broker, plan.HeartbeatRequest{LogEnds: []plan.LogEndReport{{PartitionAtEpoch: at, LogEnd: plan.LogEnd{End: 7}}}})
}

func TestAnAnswerHoldsForOneRegistration(t *testing.T) {
	t.Parallel()
	a := newAskedBroker()
	assert.Equal(t, "the questions", a.reply(a.broker, false), []plan.PartitionAtEpoch{a.at})
	assert.Equal(t, "an answer for another epoch is news", a.answer(plan.PartitionAtEpoch{Topic: a.at.Topic, Epoch: 5}), false)
	assert.Equal(t, "the answer is news", a.answer(a.at), true)
	assert.Equal(t, "the questions after the answer", len(a.reply(a.broker, false)), 0)
	end, _ := a.End(a.broker, a.at)
	assert.Equal(t, "the end", end.End, 7)

	if end, _ := a.End(&meta.Broker{ID: 1, Epoch: 12}, a.at); end != nil {
		t.Errorf("the next process of the broker has the end %+v, want none", end)
	}
}

func TestAnOverdueAnswerIsNewsOnce(t *testing.T) {
	t.Parallel()
	a := newAskedBroker()
	img := a.image(t, meta.NoLeader, 6)
	for second, want := range []bool{false, false, true, false} {
		assert.Equal(t, "news", a.review(img), want)
		_, overdue := a.End(a.broker, a.at)
		assert.Equal(t, "overdue", overdue, second >= 2)
		a.time = a.time.Add(time.Second)
	}
	assert.Equal(t, "a late answer is news", a.answer(a.at), true)
}

func TestABrokerThatKeepsAnsweringIsNotOverdue(t *testing.T) {
	t.Parallel()
	a := newAskedBroker()
	for i := range int32(plan.MaxLogReports) {
		a.End(a.broker, plan.PartitionAtEpoch{Partition: i})
	}
	assert.Equal(t, "the questions of one reply", len(a.reply(a.broker, false)), plan.MaxLogReports)

	for i := range int32(5) {
		a.time = a.time.Add(time.Second)
		a.answer(plan.PartitionAtEpoch{Partition: i})
	}
	_, overdue := a.End(a.broker, a.at)
	assert.Equal(t, "overdue", overdue, false)
}

func TestQuestionsEnd(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		leader, epoch int32
		fenced        bool
		open          int
		isNews        bool
	}{
		{name: "the loss of the leader is not committed yet", leader: 1, epoch: 5, open: 1},
		{name: "a leader is elected", leader: 1, epoch: 7},
		{name: "the next epoch has no leader either", leader: meta.NoLeader, epoch: 7, isNews: true},
		{name: "the broker is fenced", leader: meta.NoLeader, epoch: 6, fenced: true, isNews: true},
	} {
		a := newAskedBroker()
		a.broker.Fenced = c.fenced
		assert.Equal(t, "news if "+c.name, a.review(a.image(t, c.leader, c.epoch)), c.isNews)
		assert.Equal(t, "open questions if "+c.name, len(a.reply(a.broker, false)), c.open)
	}
}

func TestFencedBrokerRunsWhileItSendsHeartbeats(t *testing.T) {
	t.Parallel()
	a := newAskedBroker()
	assert.Equal(t, "it runs without a heartbeat", a.RunsFenced(a.broker), false)
	a.reply(a.broker, true)
	assert.Equal(t, "it runs after a heartbeat", a.RunsFenced(a.broker), true)
	a.time = a.time.Add(time.Second)
	assert.Equal(t, "it runs half a session later", a.RunsFenced(a.broker), false)
}

func TestTheEndOfABrokersFirstSessionIsNewsOnce(t *testing.T) {
	t.Parallel()
	a := newAskedBroker()
	img := a.image(t, 1, 7)
	assert.Equal(t, "it has just returned without a heartbeat", a.JustReturned(a.broker), false)
	a.note(&meta.Broker{ID: a.broker.ID, Epoch: a.broker.Epoch, Fenced: true}, plan.HeartbeatRequest{})

	for second := range 4 {
		a.note(a.broker, plan.HeartbeatRequest{})
		assert.Equal(t, "news", a.review(img), second == 2)
		assert.Equal(t, "it has just returned", a.JustReturned(a.broker), second < 2)
		a.time = a.time.Add(time.Second)
	}
}

func TestEachChangeOfTheReplicasWithoutALogIsNews(t *testing.T) {
	t.Parallel()
	a := newAskedBroker()
	lacking := plan.HeartbeatRequest{WithoutLog: []plan.PartitionID{{Partition: 3}}}
	assert.Equal(t, "the first report is news", a.note(a.broker, lacking), true)
	assert.Equal(t, "the second report is news", a.note(a.broker, lacking), false)
	assert.Equal(t, "without a log", a.WithoutLog(a.broker), map[plan.PartitionID]bool{{Partition: 3}: true})
	assert.Equal(t, "the opened log is news", a.note(a.broker, plan.HeartbeatRequest{}), true)
}
