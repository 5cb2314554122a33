// SPDX-License-Identifier: Apache-2.0

package group

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/coord/group/streams"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/config/dlq"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/testing/assert"
)

func newQueueRig(t *testing.T) *shareRig {
	r := newShareRig(t)
	r.setTopics("in 2", "b 1", internaltopic.Offsets+" 1")
	r.applyMetadata(meta.FeatureRecord{Name: "share.version", Level: 2})
	return r
}

func ofGroupQ(key, value string) meta.Record {
	return meta.ConfigRecord{Resource: meta.Resource{Type: meta.GroupResource, Name: "q"}, Key: key, Value: &value}
}

func namingQ(topic string) meta.Record {
	resource := meta.Resource{Type: meta.TopicResource, Name: topic}
	return meta.ConfigRecord{Resource: resource, Key: config.TopicRetentionGroups, Value: new("q")}
}

// begins lets time pass, and compares the partitions whose initialization the shard begins by itself meanwhile.
func (r *shareRig) begins(d time.Duration, want string) {
	r.t.Helper()
	var begun []string
	end := r.now.Add(d)
	for next := r.s.Next(); !next.After(end); next = r.s.Next() {
		if next.After(r.now) {
			r.now = next
		}
		result := r.s.Tick(r.now)
		r.carry(0, result)
		for _, effect := range result.Effects {
			c := effect.(*sharegroup.StateChange)
			if r.fail == nil {
				r.changes = append(r.changes, c)
				for _, op := range c.Ops {
					assert.Equal(r.t, "the start offset", op.Start, sharegroup.LogStart)
					begun = append(begun, fmt.Sprintf("%c-%d", op.Key.Topic[0], op.Key.Partition))
				}
			}
		}
	}
	r.now = end
	assert.Equal(r.t, "the partitions that are begun", fmt.Sprint(begun), want)
}

func TestAQueueGetsItsGroupAndOnlyMissingStartOffsets(t *testing.T) {
	t.Parallel()
	for name, see := range waysToSeeAChange {
		t.Run(name, func(t *testing.T) {
			r := newQueueRig(t)
			see(r.rig, namingQ("in"))
			r.begins(time.Second, "[]") // The group may be meant as a consumer group.
			see(r.rig, ofGroupQ(dlq.GroupTopic, "dlq.in"))
			r.begins(time.Second, "[i-0 i-1]")
			r.is(r.commitOffset("q", "", -1, "in", 0, 1), kerr.GroupIDNotFound)
			r.wantCode(r.joined(r.join("q", "")).ErrorCode, kerr.InconsistentGroupProtocol)
			r.is(r.finish(nil), nil)
			r.begins(48*time.Hour, "[]")

			see(r.rig, r.growth(3)...)
			r.begins(time.Second, "[i-2]")
			r.is(r.finish(nil), nil)

			r.is(r.beat("m", 0, "in"), nil)
			r.gets("m", "[i-0 i-1 i-2] []")
			epoch := r.epochs["m"]
			see(r.rig, namingQ("b"))
			r.begins(time.Second, "[b-0]")
			r.is(r.finish(nil), nil)
			r.gets("m", "[i-0 i-1 i-2] []")
			assert.Equal(t, "the epoch of a worker of the first queue", r.epochs["m"], epoch)
			r.reload(len(r.log))
		})
	}
}

func TestNoConsumerTakesTheNameOfAQueueBeforeItsGroupIsCreated(t *testing.T) {
	t.Parallel()
	for name, see := range waysToSeeAChange {
		t.Run(name, func(t *testing.T) {
			r := newQueueRig(t)
			see(r.rig, namingQ("in"), ofGroupQ(dlq.GroupTopic, "dlq.in"))
			r.is(r.commitOffset("q", "", -1, "in", 0, 1), kerr.GroupIDNotFound)
			r.is(r.txnCommit("q", "", -1, 1, "in", 0, 1), kerr.GroupIDNotFound)
			r.wantCode(r.joined(r.join("q", "")).ErrorCode, kerr.InconsistentGroupProtocol)
			b := r.beater("q", "m", "in")
			b.beat()
			r.is(b.err, kerr.GroupIDNotFound)
			r.is(r.s.StreamsHeartbeat(r.now, &kmsg.StreamsGroupHeartbeatRequest{Group: "q"}, streams.Caller{}).Err, kerr.GroupIDNotFound)
			r.begins(time.Second, "[i-0 i-1]")
		})
	}
}

func TestTheNamingTopicsFollowEachChange(t *testing.T) {
	t.Parallel()
	r := newQueueRig(t)
	naming := func() string { return fmt.Sprint(r.s.queues.byGroup) }
	r.applyMetadata(namingQ("in"))
	r.applyMetadata(namingQ("b"))
	in := meta.Resource{Type: meta.TopicResource, Name: "in"}
	r.applyMetadata(meta.ConfigRecord{Resource: in, Key: "retention.ms", Value: new("1")})
	assert.Equal(t, "the topics after two have named the group", naming(), "map[q:[b in]]")

	r.applyMetadata(meta.ConfigRecord{Resource: in, Key: config.TopicRetentionGroups, Value: new("other")})
	assert.Equal(t, "the topics after one has changed its group", naming(), "map[other:[in] q:[b]]")
	r.applyMetadata(meta.RemoveTopicRecord{ID: topicID("b")})
	assert.Equal(t, "the topics after a deletion", naming(), "map[other:[in]]")
}

func TestTheStartOfAQueueIsRepeatedAfterEachFailure(t *testing.T) {
	t.Parallel()
	r := newQueueRig(t)
	r.applyMetadata(namingQ("b"), ofGroupQ(dlq.GroupTopic, "dlq.b"))
	r.fail = kerr.NotEnoughReplicas
	r.begins(time.Second, "[]")
	r.fail = nil
	r.begins(time.Second, "[b-0]")
	r.is(r.finish(kerr.CoordinatorNotAvailable), nil)
	r.begins(time.Second, "[b-0]")
	r.changes = nil
	r.begins(r.cfg.Share.ChangeTimeout, "[b-0]")
	r.changes = nil
	r.failOver()
	r.begins(time.Second, "[b-0]")
	r.is(r.finish(nil), nil)
	r.begins(time.Minute, "[]")
	assert.Equal(t, "whether the shard keeps checking", r.s.queues.checkAt.IsZero(), true)
}

func TestTheGroupOfAQueueComesBackAfterItsDeletion(t *testing.T) {
	t.Parallel()
	r := newQueueRig(t)
	r.is(r.commitOffset("q", "", -1, "b", 0, 1), nil)
	r.applyMetadata(namingQ("b"), ofGroupQ(dlq.GroupTopic, "dlq.b"))
	r.begins(time.Second, "[]") // A group of another type stays as it is.
	r.is(r.deleteGroup(), nil)
	r.begins(time.Second, "[b-0]")
	r.is(r.finish(nil), nil)

	r.is(r.deleteState(), nil)
	r.is(r.finish(nil), nil)
	r.begins(time.Second, "[]")
	r.is(r.deleteGroup(), nil)
	r.begins(time.Second, "[b-0]")
}

func TestAGroupWithAStartOfItsOwnGetsNoStartOffsets(t *testing.T) {
	t.Parallel()
	r := newQueueRig(t)
	r.applyMetadata(namingQ("b"), ofGroupQ(dlq.GroupTopic, "dlq.b"), ofGroupQ("share.auto.offset.reset", "latest"))
	r.begins(time.Second, "[]")
	r.is(r.beat("m", 0, "b"), nil)
	r.gets("m", "[] [-1]")
}

func TestOnlyItsCoordinatorCreatesTheGroupOfAQueue(t *testing.T) {
	t.Parallel()
	r := newQueueRig(t)
	r.s.queues.partition = 1
	r.applyMetadata(namingQ("b"), ofGroupQ(dlq.GroupTopic, "dlq.b"))
	r.begins(time.Second, "[]")
}
