// SPDX-License-Identifier: Apache-2.0

package group

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/testing/assert"
)

// owning is the metadata of a cooperative consumer that owns partitions of "orders".
func owning(partitions ...int32) []byte {
	m := kmsg.ConsumerMemberMetadata{
		Version: 1, Topics: []string{"orders"},
		OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "orders", Partitions: partitions}},
	}
	return m.AppendTo(nil)
}

// classicOwner creates the stable classic group "g", whose only member is assigned partitions of "orders". It returns the member's id.
func (r *rig) classicOwner(joins joinOpt, userData string, partitions ...int32) string {
	id := r.newID("g", joins)
	r.join("g", id, joins)
	r.pass(4 * time.Second)

	a := kmsg.ConsumerMemberAssignment{
		Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: partitions}}, UserData: []byte(userData),
	}
	r.wantCode(r.synced(r.sync("g", id, 1, map[string]string{id: string(a.AppendTo(nil))})).ErrorCode, nil)
	return id
}

func (r *rig) wantNote(text, reason string) {
	r.t.Helper()
	if !slices.ContainsFunc(r.notes, func(n coord.Note) bool { return n.Text == text && strings.Contains(n.Reason, reason) }) {
		r.t.Errorf("the log has %+v, want %q with the reason %q", r.notes, text, reason)
	}
}

func TestUpgradeDependsOnTheAssignor(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ assignor, userData, want string }{
		{"cooperative-sticky", "earlier partitions", "consumer"},
		{"sticky", "earlier partitions", "consumer"},
		{"custom", "", "consumer"},
		{"stream", "tasks", "classic"},
		{"range", "data of the application", "classic"},
	} {
		r := newRig(t)
		r.setTopics("orders 2")
		r.classicOwner(offers(c.assignor), c.userData, 0, 1)
		modern := r.beater("g", "modern", "orders")
		modern.beat()

		assert.Equal(t, "the type of a group with "+c.assignor, r.s.TypeOf("g"), c.want)
		if c.want == "classic" {
			r.wantCode(coord.Code(modern.err), kerr.GroupIDNotFound)
			r.wantNote("group cannot change to the consumer protocol", `the assignor "`+c.assignor+`"`)
		}
	}
}

// A cooperative member keeps working on partitions that its last assignment does not show.
func TestUpgradeDuringACooperativeRebalance(t *testing.T) {
	t.Parallel()
	ownsAll := sends("cooperative-sticky", owning(0, 1))
	for name, begin := range map[string]func(*rig) string{
		"it still has to give up its partitions": func(r *rig) string { return r.classicOwner(ownsAll, "") },
		"a rebalance has interrupted another": func(r *rig) string {
			id := r.classicOwner(sends("cooperative-sticky", owning()), "", 0, 1)
			r.join("g", id, ownsAll)
			r.join("g", "", version(3), sends("cooperative-sticky", owning()))
			return id
		},
	} {
		r := newRig(t)
		r.setTopics("orders 2")
		id := begin(r)
		modern := r.beater("g", "modern", "orders")
		modern.beat()
		assert.NoError(t, modern.err)
		assert.Equal(t, name+": the new member's partitions", modern.has(), "")

		for _, m := range r.s.DescribeConsumer("g").Members {
			if m.MemberID == id {
				assert.Equal(t, name+": the old member's partitions", strings.Join(partitionsOf(m.Assignment), ""), "orders[0 1]")
			}
		}
	}
}

func TestMigrationPolicyRefusesAndLogs(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.setTopics("orders 2")
	r.cfg.Consumer.Upgrade, r.cfg.Consumer.Downgrade = false, false
	r.stable("old", 1)
	one := r.beater("old", "one", "orders")
	one.beat()
	if !errors.Is(one.err, kerr.GroupIDNotFound) {
		t.Errorf("join of a classic group: %v", one.err)
	}
	r.wantNote("group cannot change to the consumer protocol", "group.consumer.migration.policy")

	two := r.beater("new", "two", "orders")
	two.beat()
	if err, _ := r.answers[r.join("new", "", version(3))].(error); !errors.Is(err, kerr.InconsistentGroupProtocol) {
		t.Errorf("classic member in a consumer group: %v", err)
	}
	r.wantNote("member of the classic protocol cannot join the group", "migration is disabled")

	r.cfg.Consumer.Upgrade = true
	r.joined(r.join("new", "", version(3)))
	two.beat(func(req *kmsg.ConsumerGroupHeartbeatRequest) { req.MemberEpoch = -1 })
	assert.Equal(t, "the type after the last new member has left", r.s.TypeOf("new"), "consumer")
	r.wantNote("group cannot change to the classic protocol", "group.consumer.migration.policy")
}
