// SPDX-License-Identifier: Apache-2.0

package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/testing/assert"
)

// firstMember is a member of the group "app" that reads the topic "in".
type firstMember struct {
	id    string
	epoch int32
	leave func()
}

// kindsOfMembers make a rig whose topic "in" has two partitions, and a function that lets a member join.
var kindsOfMembers = map[string]func(*testing.T) (*rig, func() firstMember){
	"classic": func(t *testing.T) (*rig, func() firstMember) {
		r := rigWithTopic(t, 2)
		return r, func() firstMember {
			id := r.stable("app", 1, sends("range", subscribe("in")))[0]
			return firstMember{id, r.classic("app").Generation(), func() { r.leave("app", kmsg.LeaveGroupRequestMember{MemberID: id}) }}
		}
	},
	"consumer": func(t *testing.T) (*rig, func() firstMember) {
		r := rigWithTopic(t, 2)
		return r, func() firstMember {
			b := r.beater("app", "one", "in")
			r.settle(b)
			return firstMember{b.id, b.epoch, func() { b.beat(leavesForGood) }}
		}
	},
	"streams": func(t *testing.T) (*rig, func() firstMember) {
		r := newStreamsRig(t, 2)
		return r.rig, func() firstMember {
			th := r.thread("one", "p")
			r.settle(th)
			return firstMember{th.id, th.epoch, func() { assert.NoError(t, th.leave(-1)) }}
		}
	},
}

func leavesForGood(req *kmsg.ConsumerGroupHeartbeatRequest) { req.MemberEpoch = -1 }

// addOffsetsTopic makes the shard the coordinator of all groups.
func (r *rig) addOffsetsTopic() {
	if r.s.image.Topic(internaltopic.Offsets) != nil {
		return
	}
	id := topicID(internaltopic.Offsets)
	r.applyMetadata(meta.TopicRecord{Name: internaltopic.Offsets, ID: id}, meta.PartitionRecord{
		Topic: id, Partition: meta.Partition{Replicas: []int32{1}, Dirs: make([]meta.UUID, 1), ISR: []int32{1}, Leader: 1},
	})
}

func (r *rig) waitFor(groups string) {
	r.addOffsetsTopic()
	topic := meta.Resource{Type: meta.TopicResource, Name: "in"}
	r.applyMetadata(meta.ConfigRecord{Resource: topic, Key: config.TopicRetentionGroups, Value: &groups})
}

// startsIn is offsetsIn after the leaders, if they are asked, have told that the logs start at 40.
func (r *rig) startsIn(hasRecords bool) []int64 {
	starts := r.s.OpenStarts(Committed, &kmsg.OffsetFetchRequestGroup{Group: "app"})
	for i := range starts {
		starts[i].Offset, starts[i].HasRecords = 40, hasRecords
	}
	r.call(func(coord.Ticket) coord.Result { return r.s.SetStarts("app", starts) })
	return r.offsetsIn("app")
}

func TestFirstStartOfAGroupThatRetentionWaitsFor(t *testing.T) {
	t.Parallel()
	none := []int64{-1, -1}
	for name, c := range map[string]struct {
		hasRecords bool
		then       func(*rig, firstMember)
		want       []int64
	}{
		"it commits in one partition": {true, func(r *rig, m firstMember) {
			assert.NoError(r.t, r.commitOffset("app", m.id, m.epoch, "in", 0, 70))
			m.leave()
		}, []int64{70, 40}},
		"it crashes":                  {true, func(r *rig, _ firstMember) { r.pass(3 * time.Hour) }, []int64{40, 40}},
		"it leaves an empty topic":    {false, func(_ *rig, m firstMember) { m.leave() }, []int64{40, 40}},
		"it leaves without a commit":  {true, func(_ *rig, m firstMember) { m.leave() }, none},
		"it leaves, and stays away":   {true, func(r *rig, m firstMember) { m.leave(); r.pass(3 * time.Hour) }, none},
		"the topic grows, it leaves":  {true, func(r *rig, m firstMember) { r.applyMetadata(r.growth(3)...); m.leave() }, []int64{-1, -1, -1}},
		"the topic grows, it crashes": {true, func(r *rig, _ firstMember) { r.failOver(r.growth(3)...); r.pass(time.Hour) }, []int64{40, 40, 40}},
		"it leaves, and is deleted": {true, func(r *rig, m firstMember) {
			m.leave()
			r.call(func(coord.Ticket) coord.Result { return r.s.DeleteGroups([]string{"app"}) })
		}, []int64{40, 40}},
	} {
		for kind, start := range kindsOfMembers {
			t.Run(kind+", "+name, func(t *testing.T) {
				t.Parallel()
				r, join := start(t)
				r.waitFor("audit,app")
				assert.Equal(t, "the group before its first member", r.state("app"), "-")

				m := join()
				r.failOver()
				assert.Equal(t, "the offsets of the first member", r.startsIn(c.hasRecords), []int64{40, 40})
				c.then(r, m)
				r.failOver()
				join()
				assert.Equal(t, "the offsets of the next member", r.startsIn(true), c.want)
			})
		}
	}
}

func TestOtherGroupsGetNoFirstOffsets(t *testing.T) {
	t.Parallel()
	for kind, start := range kindsOfMembers {
		r, join := start(t)
		r.waitFor("audit,application")
		m := join()
		assert.Equal(t, kind+": the offsets of a group that is not named", r.startsIn(true), []int64{-1, -1})

		m.leave()
		r.waitFor("app")
		join()
		assert.Equal(t, kind+": the offsets of a group that existed", r.startsIn(true), []int64{-1, -1})
	}
}

func TestRollingRestartsEndTheFirstStartOnlyAfterAWhile(t *testing.T) {
	t.Parallel()
	r := rigWithTopic(t, 2)
	r.waitFor("app")
	stays, restarts := r.beater("app", "stays", "in"), r.beater("app", "restarts", "in")
	r.settle(stays, restarts)
	r.startsIn(true)
	restarts.beat(leavesForGood)
	assert.Equal(t, "the offsets after an early restart", r.offsetsIn("app"), []int64{40, 40})

	for end := r.now.Add(firstCommitPatience); r.now.Before(end); {
		r.settle(stays, restarts)
	}
	restarts.beat(leavesForGood)
	assert.Equal(t, "the offsets after a late restart", r.offsetsIn("app"), []int64{-1, -1})
}

func TestALateLogStartReplacesNoCommit(t *testing.T) {
	t.Parallel()
	r, join := kindsOfMembers["consumer"](t)
	r.waitFor("app")
	m := join()
	assert.NoError(t, r.commitOffset("app", m.id, m.epoch, "in", 0, 7))
	assert.NoError(t, r.txnCommit("app", m.id, m.epoch, 1, "in", 1, 8))
	r.call(func(coord.Ticket) coord.Result {
		return r.s.SetStarts("app", []LogStart{{Topic: "in", Offset: 40}, {Topic: "in", Partition: 1, Offset: 40}})
	})
	r.endTxn(1, true)
	assert.Equal(t, "the offsets", r.offsetsIn("app"), []int64{7, 8})
}
