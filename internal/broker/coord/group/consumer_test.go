// SPDX-License-Identifier: Apache-2.0

package group

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/consumer"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

// topicID is the id of the test's topic with that name.
func topicID(name string) (id meta.UUID) { copy(id[:], name); return id }

// setTopics sets the topics of the cluster and their numbers of partitions: "orders 3".
func (r *rig) setTopics(topics ...string) {
	r.t.Helper()
	old := r.s.Metadata()
	img, records := meta.Empty(), []meta.Record{}
	for _, text := range topics {
		var name string
		var n int32
		if _, err := fmt.Sscan(text, &name, &n); err != nil {
			r.t.Fatal(err)
		}
		records = append(records, meta.TopicRecord{Name: name, ID: topicID(name)})
		for i := range n {
			records = append(records, meta.PartitionRecord{
				Topic: topicID(name), Index: i,
				Partition: meta.Partition{Replicas: []int32{1}, Dirs: make([]meta.UUID, 1), ISR: []int32{1}, Leader: 1},
			})
		}
	}
	for range old.Version() { // versions only rise
		img, _, _ = img.With(nil)
	}
	img, _, err := img.With(records)
	if err != nil {
		r.t.Fatal(err)
	}
	d := meta.Diff(old, img)
	c := coord.MetadataChange{Delta: d}
	for t := range d.TopicChanges() {
		if t.Old != nil && (t.New == nil || t.Recreated()) {
			c.Deleted = append(c.Deleted, t.Name)
		}
	}
	r.carry(0, r.s.MetadataChanged(r.now, c))
}

// beater is a client of the consumer protocol.
type beater struct {
	r         *rig
	group, id string
	instance  *string
	topics    []string
	pattern   *string
	epoch     int32
	owned     map[string]bool // "topic-partition"
	changed   bool            // owned has changed since it was reported
	err       error
}

func (r *rig) beater(group, id string, topics ...string) *beater {
	return &beater{r: r, group: group, id: id, topics: topics, owned: map[string]bool{}}
}

type beatOpt func(*kmsg.ConsumerGroupHeartbeatRequest)

// beat sends a heartbeat and takes over the assignment, as clients do: it gives back partitions at
// once, and reports it with the next heartbeat.
func (b *beater) beat(opts ...beatOpt) *kmsg.ConsumerGroupHeartbeatResponse {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch, req.InstanceID = 1, b.group, b.id, b.epoch, b.instance
	if b.epoch == 0 {
		clear(b.owned)
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames, req.SubscribedTopicRegex = 30_000, b.topics, b.pattern
		if req.SubscribedTopicNames == nil && b.pattern == nil {
			req.SubscribedTopicNames = []string{}
		}
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	} else if b.changed {
		req.Topics = b.report()
	}
	for _, o := range opts {
		o(req)
	}
	b.err = consumer.Validate(req, b.r.cfg.Consumer.Assignors)
	if b.err != nil {
		return nil
	}
	t := b.r.call(func(coord.Ticket) coord.Result {
		return b.r.s.ConsumerHeartbeat(b.r.now, req, consumer.Caller{ClientID: "c-" + b.id, Host: "/127.0.0.1", NewID: "new"})
	})
	switch a := b.r.answers[t].(type) {
	case error:
		b.err = a
		if errors.Is(a, kerr.FencedMemberEpoch) || errors.Is(a, kerr.UnknownMemberID) || errors.Is(a, kerr.GroupIDNotFound) {
			b.epoch = 0
			clear(b.owned)
		}
	case *kmsg.ConsumerGroupHeartbeatResponse:
		b.epoch = max(a.MemberEpoch, 0)
		if req.Topics != nil {
			b.changed = false
		}
		if a.Assignment != nil {
			next := map[string]bool{}
			for _, t := range a.Assignment.Topics {
				for _, p := range t.Partitions {
					next[fmt.Sprintf("%s-%d", strings.TrimRight(string(t.TopicID[:]), "\x00"), p)] = true
				}
			}
			b.owned, b.changed = next, true
		}
		return a
	}
	return nil
}

func (b *beater) report() []kmsg.ConsumerGroupHeartbeatRequestTopic {
	all := []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, o := range sortedKeys(b.owned) {
		i := strings.LastIndexByte(o, '-')
		var p int32
		fmt.Sscan(o[i+1:], &p)
		all = append(all, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: topicID(o[:i]), Partitions: []int32{p}})
	}
	return all
}

func sortedKeys(m map[string]bool) []string {
	var all []string
	for k := range m {
		all = append(all, k)
	}
	slices.Sort(all)
	return all
}

func (b *beater) has() string { return strings.Join(sortedKeys(b.owned), " ") }

// settle lets the members beat until nothing changes any more.
func (r *rig) settle(members ...*beater) {
	for range 6 {
		r.pass(2 * time.Second)
		for _, b := range members {
			b.beat()
		}
	}
}

func TestConsumerGroupRebalances(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.setTopics("orders 4")
	one, two := r.beater("g", "one", "orders"), r.beater("g", "two", "orders")
	a := one.beat()
	if one.err != nil {
		t.Fatal(one.err)
	}
	assert.Equal(t, "first epoch", a.MemberEpoch, 2)
	assert.Equal(t, "interval", a.HeartbeatIntervalMillis, 5000)
	assert.Equal(t, "one has", one.has(), "orders-0 orders-1 orders-2 orders-3")
	assert.Equal(t, "state", r.state("g"), "Stable")
	if a := one.beat(); a.Assignment != nil {
		t.Errorf("a heartbeat without a change has the assignment %v", a.Assignment)
	}
	r.pass(time.Second)
	a = two.beat()
	assert.Equal(t, "epoch of two", a.MemberEpoch, 3)
	assert.Equal(t, "two has", two.has(), "")
	assert.Equal(t, "state", r.state("g"), "Reconciling")
	a = one.beat()
	assert.Equal(t, "one must give back first", a.MemberEpoch, 2)
	assert.Equal(t, "one keeps", len(one.owned), 2)
	two.beat()
	assert.Equal(t, "two still has", two.has(), "")
	assert.Equal(t, "one is done", one.beat().MemberEpoch, 3)
	two.beat()
	assert.Equal(t, "two has", len(two.owned), 2)
	assert.Equal(t, "state", r.state("g"), "Stable")
	two.epoch = -1
	two.beat()
	r.settle(one)
	assert.Equal(t, "one has", one.has(), "orders-0 orders-1 orders-2 orders-3")
	r.setTopics("orders 5")
	r.settle(one)
	assert.Equal(t, "with a new partition", len(one.owned), 5)
	r.pass(time.Minute)
	assert.Equal(t, "after the session", r.state("g"), "Empty")
	one.beat()
	if !errors.Is(one.err, kerr.UnknownMemberID) {
		t.Errorf("late heartbeat: %v", one.err)
	}
	one.beat()
	assert.Equal(t, "joined again", len(one.owned), 5)
}

func TestConsumerGroupByPattern(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.setTopics("orders 1", "orders.eu 1", "payments 1")
	one := r.beater("g", "one")
	one.pattern = kmsg.StringPtr("orders.*")
	one.beat()
	assert.Equal(t, "before the resolution", one.has(), "")
	r.settle(one)
	assert.Equal(t, "resolved", one.has(), "orders-0 orders.eu-0")
	r.setTopics("orders 1", "orders.eu 1", "orders.us 1", "payments 1")
	r.pass(11 * time.Second)
	r.settle(one)
	assert.Equal(t, "with a new topic", one.has(), "orders-0 orders.eu-0 orders.us-0")
	one.beat(func(q *kmsg.ConsumerGroupHeartbeatRequest) { q.SubscribedTopicRegex = kmsg.StringPtr("(") })
	if !errors.Is(one.err, kerr.InvalidRegularExpression) {
		t.Errorf("invalid pattern: %v", one.err)
	}
	one.beat(func(q *kmsg.ConsumerGroupHeartbeatRequest) {
		q.SubscribedTopicRegex, q.SubscribedTopicNames = new(string), []string{"payments"}
	})
	r.settle(one)
	assert.Equal(t, "by name", one.has(), "payments-0")
}

func TestStaticConsumerGroupMember(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.setTopics("orders 2")
	one, other := r.beater("g", "one", "orders"), r.beater("g", "other", "orders")
	one.instance = kmsg.StringPtr("i")
	one.beat()
	r.settle(one, other)
	had := one.has()
	again := r.beater("g", "again", "orders")
	again.instance = one.instance
	again.beat()
	if !errors.Is(again.err, kerr.UnreleasedInstanceID) {
		t.Errorf("second holder of an instance id: %v", again.err)
	}
	one.epoch = -2
	one.beat()
	epoch := r.s.group("g").Generation()
	again.beat()
	assert.Equal(t, "the successor has", again.has(), had)
	assert.Equal(t, "epoch", r.s.group("g").Generation(), epoch)
	one.epoch = 3
	one.beat()
	if !errors.Is(one.err, kerr.FencedInstanceID) {
		t.Errorf("replaced member: %v", one.err)
	}
}

// A lost record of a group, here of a member's target, does not leave partitions without owner.
func TestConsumerGroupWithLostRecords(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.setTopics("orders 4")
	one, two := r.beater("g", "one", "orders"), r.beater("g", "two", "orders")
	r.settle(one, two)
	fresh := New(&r.cfg)
	fresh.MetadataLoaded(r.s.Metadata())
	for i, rec := range r.log {
		c, err := record.Decode(rec.Key, rec.Value)
		if (err == nil && c.Type == record.TypeTargetOfMember && c.Name == "two") || i == len(r.log)-1 {
			fresh.Lost(int64(i), int64(i+1))
			continue
		}
		if err := fresh.Replay(int64(i), rec); err != nil {
			t.Fatal(err)
		}
	}
	fresh.Committed(int64(len(r.log)))
	r.s = fresh
	r.carry(0, r.s.Loaded(r.now))
	r.settle(one, two)
	assert.Equal(t, "owned partitions", len(one.owned)+len(two.owned), 4)
	assert.Equal(t, "state", r.state("g"), "Stable")
}

// A member commits with the epoch at which it got the partition, or a later one (KIP-1251).
func TestConsumerGroupOffsets(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.setTopics("orders 4")
	one, two := r.beater("g", "one", "orders"), r.beater("g", "two", "orders")
	one.beat()
	before := one.epoch
	r.settle(one, two)
	kept, moved := int32(0), int32(0)
	for p := range int32(4) {
		if one.owned[fmt.Sprint("orders-", p)] {
			kept = p
		} else {
			moved = p
		}
	}
	byID := func(q *kmsg.OffsetCommitRequest) { q.Topics[0].TopicID = topicID("orders") }
	for _, c := range []struct {
		member    string
		epoch     int32
		partition int32
		version   int16
		want      error
	}{
		{"one", one.epoch, kept, 9, nil},
		{"one", one.epoch, moved, 9, nil}, // as in Kafka, only old epochs are compared with partitions
		{"one", before, kept, 9, nil},
		{"one", before, moved, 9, kerr.StaleMemberEpoch},
		{"two", before, moved, 9, kerr.StaleMemberEpoch},
		{"one", one.epoch + 1, kept, 9, kerr.StaleMemberEpoch},
		{"one", one.epoch, kept, 8, kerr.UnsupportedVersion},
		{"none", one.epoch, kept, 9, kerr.UnknownMemberID},
		{"", -1, kept, 9, kerr.UnknownMemberID},
	} {
		err := r.commitOffset("g", c.member, c.epoch, "orders", c.partition, 1, byID, func(q *kmsg.OffsetCommitRequest) {
			q.Version = c.version
		})
		if !errors.Is(err, c.want) || (c.want == nil && err != nil) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	fetch := func(member string, epoch, partition int32) error {
		q := kmsg.NewOffsetFetchRequestGroup()
		q.Group, q.MemberID, q.MemberEpoch = "g", &member, epoch
		q.Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: "orders", TopicID: topicID("orders"), Partitions: []int32{partition}}}
		return r.s.CheckFetch(Committed, &q)
	}
	if err := errors.Join(fetch("one", one.epoch, moved), fetch("one", before, kept)); err != nil {
		t.Errorf("fetch: %v", err)
	}
	if err := fetch("one", before, moved); !errors.Is(err, kerr.StaleMemberEpoch) {
		t.Errorf("fetch of a partition that moved: %v", err)
	}
	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group = "g"
	req.Topics = []kmsg.OffsetDeleteRequestTopic{
		{Topic: "orders", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: kept}}},
	}
	x := r.call(func(coord.Ticket) coord.Result { return r.s.DeleteOffsets(req) })
	r.wantCode(r.answers[x].(*kmsg.OffsetDeleteResponse).Topics[0].Partitions[0].ErrorCode, kerr.GroupSubscribedToTopic)
	x = r.call(func(coord.Ticket) coord.Result { return r.s.DeleteGroups([]string{"g"}) })
	r.wantCode(r.answers[x].([]kmsg.DeleteGroupsResponseGroup)[0].ErrorCode, kerr.NonEmptyGroup)
	one.epoch, two.epoch = -1, -1
	one.beat()
	two.beat()
	x = r.call(func(coord.Ticket) coord.Result { return r.s.DeleteGroups([]string{"g"}) })
	r.wantCode(r.answers[x].([]kmsg.DeleteGroupsResponseGroup)[0].ErrorCode, nil)
	assert.Equal(t, "after the deletion", len(r.s.groups), 0)
}

// Without group.consumer.migration.policy no group with members changes its protocol.
