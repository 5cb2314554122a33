// SPDX-License-Identifier: Apache-2.0

package group

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

// --- Static members (KIP-345)

func staticPair(t *testing.T) (r *rig, ids []string) {
	r = newRig(t)
	j1, j2 := r.join("g", "", instance("one")), r.join("g", "", instance("two"))
	r.pass(7 * time.Second)
	ids = []string{r.joined(j1).MemberID, r.joined(j2).MemberID}
	s2 := r.sync("g", ids[1], 1, nil)
	r.sync("g", ids[0], 1, map[string]string{ids[0]: "A", ids[1]: "B"})
	if string(r.synced(s2).MemberAssignment) != "B" {
		t.Fatal("no assignment")
	}
	return r, ids
}

func TestStaticMemberReturns(t *testing.T) {
	t.Parallel()
	r, ids := staticPair(t)
	n := len(r.log)
	a := r.joined(r.join("g", "", instance("two")))
	if a.ErrorCode != 0 || a.Generation != 1 || a.MemberID == ids[1] || a.SkipAssignment || r.state("g") != "Stable" {
		t.Fatalf("follower gets %+v, state %s", a, r.state("g"))
	}
	if len(r.log) != n+1 {
		t.Errorf("%d records", len(r.log)-n)
	}
	if s := r.synced(r.sync("g", a.MemberID, 1, nil)); string(s.MemberAssignment) != "B" {
		t.Errorf("assignment is %q", s.MemberAssignment)
	}
	// The old id, with the instance's name, is fenced; alone it is unknown.
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group, req.MemberID, req.Generation, req.InstanceID = "g", ids[1], 1, kmsg.StringPtr("two")
	if err := r.classic("g").Heartbeat(r.now, req); !errors.Is(err, kerr.FencedInstanceID) {
		t.Errorf("heartbeat of the old id: %v", err)
	}
	if err := r.heartbeat("g", ids[1], 1); !errors.Is(err, kerr.UnknownMemberID) {
		t.Errorf("heartbeat of the old id alone: %v", err)
	}
}

func TestStaticLeaderReturns(t *testing.T) {
	t.Parallel()
	r, ids := staticPair(t)
	a := r.joined(r.join("g", "", instance("one")))
	if !a.SkipAssignment || a.LeaderID != a.MemberID || len(a.Members) != 2 {
		t.Errorf("version 9: leader gets %+v", a)
	}
	b := r.joined(r.join("g", "", instance("one"), version(8)))
	if b.SkipAssignment || b.LeaderID == b.MemberID || len(b.Members) != 0 {
		t.Errorf("version 8: leader gets %+v", b)
	}
	_ = ids
}

func TestStaticReturnWithOtherProtocol(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.join("g", "", instance("one"), offers("range", "sticky"))
	r.pass(7 * time.Second)
	id := r.joined(1).MemberID
	r.sync("g", id, 1, nil)
	a := r.joined(r.join("g", "", instance("one"), offers("sticky", "range")))
	if a.Generation != 2 || *a.Protocol != "sticky" {
		t.Errorf("answer is %+v", a)
	}
}

func TestStaticReturnRebalancesOnlyForOtherTopics(t *testing.T) {
	t.Parallel()
	ofStreams := kmsg.ConsumerMemberMetadata{
		Version: 3, Topics: []string{"orders", "refunds"}, UserData: []byte("another process"), Generation: 7, Rack: new("b"),
		OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "orders", Partitions: []int32{1}}},
	}
	for name, c := range map[string]struct {
		protocolType string
		metadata     []byte
		want         string
	}{
		"an added topic":                   {"consumer", subscribe("orders", "refunds", "returns"), "PreparingRebalance"},
		"a topic that only another had":    {"consumer", subscribe("orders", "refunds", "audit"), "PreparingRebalance"},
		"a removed topic":                  {"consumer", subscribe("orders"), "PreparingRebalance"},
		"a replaced topic":                 {"consumer", subscribe("orders", "returns"), "PreparingRebalance"},
		"another order, and a topic twice": {"consumer", subscribe("refunds", "orders", "orders"), "Stable"},
		"everything else differs":          {"consumer", ofStreams.AppendTo(nil), "Stable"},
		"metadata that cannot be read":     {"consumer", []byte{0, 0, 0}, "Stable"},
		"a group that is not of consumers": {"connect", subscribe("returns"), "Stable"},
	} {
		r := newRig(t)
		join := func(name string, metadata []byte) coord.Ticket {
			return r.join("g", "", instance(name), ofType(c.protocolType), sends("range", metadata))
		}
		leader := join("one", subscribe("orders", "audit"))
		join("two", subscribe("orders", "refunds"))
		r.pass(7 * time.Second)
		r.sync("g", r.joined(leader).MemberID, 1, nil)

		join("two", c.metadata)
		assert.Equal(t, name, r.state("g"), c.want)
	}
}

// staticReaders is a classic group "app" of the static members "leader" and "follower", which subscribe to "in" and "later".
type staticReaders struct {
	*rig
	ids map[string]string // by instance
}

func newStaticReaders(t *testing.T, assigned ...int32) staticReaders {
	r := staticReaders{rigWithTopic(t, 2), map[string]string{}}
	r.finishRebalance(map[string]coord.Ticket{"leader": r.joinAs("leader", ""), "follower": r.joinAs("follower", "")}, assigned)
	return r
}

func (r staticReaders) joinAs(name, id string) coord.Ticket {
	return r.join("app", id, instance(name), sends("range", subscribe("in", "later")))
}

func (r staticReaders) finishRebalance(joins map[string]coord.Ticket, assigned []int32) {
	r.pass(7 * time.Second)
	for name, join := range joins {
		r.ids[name] = r.joined(join).MemberID
	}
	a := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "in", Partitions: assigned}}}
	generation := r.classic("app").Generation()
	r.sync("app", r.ids["leader"], generation, map[string]string{r.ids["leader"]: string(a.AppendTo(nil))})
	r.sync("app", r.ids["follower"], generation, nil)
	assert.Equal(r.t, "the state after the assignment", r.state("app"), "Stable")
}

// restart tells whether the member's return causes a rebalance, in which the leader then assigns these partitions of "in".
func (r staticReaders) restart(name string, assigned ...int32) (rebalances bool) {
	join := r.joinAs(name, "")
	if r.state("app") == "Stable" {
		r.ids[name] = r.joined(join).MemberID
		return false
	}
	other := map[string]string{"leader": "follower", "follower": "leader"}[name]
	r.finishRebalance(map[string]coord.Ticket{name: join, other: r.joinAs(other, r.ids[other])}, assigned)
	return true
}

func TestStaticReturnRebalancesOnceForNewPartitions(t *testing.T) {
	t.Parallel()
	created := func(name string) []meta.Record {
		p := meta.Partition{Replicas: []int32{1}, Dirs: make([]meta.UUID, 1), ISR: []int32{1}, Leader: 1}
		return []meta.Record{meta.TopicRecord{Name: name, ID: topicID(name)}, meta.PartitionRecord{Topic: topicID(name), Partition: p}}
	}
	for way, see := range waysToSeeAChange {
		r := newStaticReaders(t, 0) // Partition 1 is never assigned.
		want := func(what, member string, rebalances bool) {
			assert.Equal(t, way+": a rebalance for the "+member+" after "+what, r.restart(member, 0), rebalances)
		}

		see(r.rig, created("unrelated")...)
		want("the creation of another topic", "leader", false)
		want("the creation of another topic", "follower", false)

		see(r.rig, r.growth(3)...)
		want("a growth", "leader", true)
		see(r.rig, created("unrelated2")...)
		want("the rebalance for a growth", "leader", false)

		see(r.rig, created("later")...)
		want("the creation of a subscribed topic", "leader", true)
		want("the rebalance for a creation", "follower", false)
	}
}

func TestStaticLeaderRebalancesIfItHadNotSeenTheNewPartitions(t *testing.T) {
	t.Parallel()
	for _, assigned := range [][]int32{{0, 1}, {0, 1, 2}} {
		r := newStaticReaders(t, 0, 1)
		r.applyMetadata(r.growth(3)...)
		assert.Equal(t, "a rebalance for the follower", r.restart("follower", assigned...), true)
		r.failOver()
		assert.Equal(t, "a second rebalance for the follower", r.restart("follower"), false)
		assert.Equal(t, "a rebalance for the leader", r.restart("leader", 0, 1, 2), len(assigned) < 3)
		assert.Equal(t, "a second rebalance for the leader", r.restart("leader"), false)
	}
}

// Kafka and earlier releases store no sizes of topics.
func TestStaticReturnComparesTheAssignmentIfTheRecordHasNoSizes(t *testing.T) {
	t.Parallel()
	for _, size := range []int32{2, 3} {
		r := newStaticReaders(t, 0, 1)
		last, v := &r.log[len(r.log)-1], kmsg.NewGroupMetadataValue()
		assert.NoError(t, v.ReadFrom(last.Value))
		v.Version = 3
		last.Value = v.AppendTo(nil)

		r.failOver(r.growth(size)...)
		assert.Equal(t, "a rebalance", r.restart("leader", 0, 1, 2), size > 2)
	}
}

// A static member may return with the other protocol too, which makes the group change its type.
func TestStaticReturnWithAnAddedTopicInEachProtocol(t *testing.T) {
	t.Parallel()
	for _, withOther := range []bool{false, true} {
		r := newRig(t)
		r.setTopics("orders 2", "refunds 1", "audit 1")
		old := r.beater("g", "old", "orders")
		old.instance = new("one")
		r.settle(old)
		if withOther {
			r.settle(old, r.beater("g", "other", "audit"))
		}
		old.beat(func(req *kmsg.ConsumerGroupHeartbeatRequest) { req.MemberEpoch = -2 })
		r.pass(2 * time.Second)

		a := r.joined(r.join("g", "", instance("one"), sends("range", subscribe("orders", "refunds"))))
		if !withOther {
			assert.Equal(t, "the state of the classic group", r.state("g"), "PreparingRebalance")
		} else if got := r.synced(r.sync("g", a.MemberID, a.Generation, nil)); !bytes.Contains(got.MemberAssignment, []byte("refunds")) {
			t.Errorf("the member of a consumer group gets %q, want the added topic too", got.MemberAssignment)
		}
	}
}

// The place of a static member that is away is kept until its session ends.
func TestStaticMemberSkipsRebalance(t *testing.T) {
	t.Parallel()
	r, ids := staticPair(t)
	j := r.join("g", ids[0], instance("one"), timeouts(100_000, 5_000))
	r.waiting(j)
	r.heartbeat("g", ids[1], 1)
	r.join("g", ids[1], instance("two"), timeouts(100_000, 5_000)) // both shorten the rebalance timeout
	if a := r.joined(j); a.Generation != 2 || len(a.Members) != 2 {
		t.Fatalf("answer is %+v", a)
	}
	r.sync("g", ids[0], 2, nil)
	r.sync("g", ids[1], 2, nil)
	j = r.join("g", ids[0], instance("one"), timeouts(100_000, 5_000))
	r.pass(6 * time.Second)
	if a := r.joined(j); a.Generation != 3 || len(a.Members) != 2 {
		t.Errorf("without the second: %+v", a)
	}
}

func TestStaticMemberRemovedByAdmin(t *testing.T) {
	t.Parallel()
	r, _ := staticPair(t)
	errs := r.leave("g", kmsg.LeaveGroupRequestMember{InstanceID: new("two")}, kmsg.LeaveGroupRequestMember{InstanceID: new("six")})
	if errs[0] != nil || !errors.Is(errs[1], kerr.UnknownMemberID) {
		t.Errorf("leave: %v", errs)
	}
	if r.state("g") != "PreparingRebalance" {
		t.Errorf("state is %s", r.state("g"))
	}
}

func TestStaticReplacementIsNotWritten(t *testing.T) {
	t.Parallel()
	r, ids := staticPair(t)
	r.fail = kerr.KafkaStorageError
	a := r.joined(r.join("g", "", instance("two")))
	r.wantCode(a.ErrorCode, kerr.NotCoordinator)
	r.fail = nil
	if err := r.heartbeat("g", ids[1], 1); err != nil {
		t.Errorf("the old member is gone: %v", err)
	}
}
