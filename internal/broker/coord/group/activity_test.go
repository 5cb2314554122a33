// SPDX-License-Identifier: Apache-2.0

package group

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

// lastRebalance describes the last rebalance of group g.
func (r *rig) lastRebalance() string {
	all := r.s.Activity(r.now, "g").Rebalances
	last := all[len(all)-1]
	var words []string
	for _, c := range last.Causes {
		words = append(words, fmt.Sprint(c.Member, " ", c.Kind))
	}
	if last.Ended.IsZero() {
		return strings.Join(words, ", ") + "; running"
	}
	return fmt.Sprintf("%s; %s %s [%s]", strings.Join(words, ", "), last.Type, last.Took(), last.What())
}

func TestClassicRebalancesAreExplained(t *testing.T) {
	t.Parallel()
	orders := func(partitions ...int32) string {
		a := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: partitions}}}
		return string(a.AppendTo(nil))
	}
	r := newRig(t)
	ids := r.stable("g", 2) // with assignments that cannot be decoded
	a, b := ids[0], ids[1]
	assert.Equal(t, "start", r.lastRebalance(), a+" joined, "+b+" joined; classic 7s []")

	r.join("g", a)
	r.pass(time.Second)
	r.join("g", b)
	assert.Equal(t, "before the sync", r.lastRebalance(), a+" subscription; running")
	r.sync("g", a, 2, map[string]string{a: orders(0, 1), b: orders(2)})
	r.sync("g", b, 2, nil)
	assert.Equal(t, "after it", r.lastRebalance(), a+" subscription; classic 1s [orders-0, orders-1, orders-2]")

	r.leave("g", kmsg.LeaveGroupRequestMember{MemberID: b})
	r.join("g", a)
	r.sync("g", a, 3, map[string]string{a: orders(0, 1, 2)})
	assert.Equal(t, "one left", r.lastRebalance(), b+" left; classic 0s [orders-2]")

	r.pass(time.Minute)
	assert.Equal(t, "the other is silent", r.lastRebalance(), a+" expired; classic 0s []")
}

func TestConsumerRebalancesAreExplained(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.setTopics("orders 2")
	one, two := r.beater("g", "one", "orders"), r.beater("g", "two", "orders")
	one.beat()
	assert.Equal(t, "start", r.lastRebalance(), "one joined; consumer 0s [orders-0, orders-1]")
	r.pass(time.Second)
	two.beat()
	r.pass(2 * time.Second)
	one.beat()
	one.beat()
	assert.Equal(t, "revoked", r.lastRebalance(), "two joined; running")
	two.beat()
	assert.Equal(t, "assigned", r.lastRebalance(), "two joined; consumer 2s [orders-1]")
	r.pass(time.Minute)
	assert.Equal(t, "silence", r.lastRebalance(), "one expired, two expired; consumer 0s []")
}

func TestRepeatedCommitIsNoProgress(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for _, step := range []struct {
		offset int64
		idle   time.Duration
	}{{5, time.Minute}, {5, 2 * time.Minute}, {6, time.Minute}} {
		if err := r.commitOffset("g", "", -1, "orders", 0, step.offset); err != nil {
			t.Fatal(err)
		}
		r.pass(time.Minute)
		assert.Equal(t, "idle", r.s.Activity(r.now, "g").Idle("orders", 0), step.idle)
	}
}
