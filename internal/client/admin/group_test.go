// SPDX-License-Identifier: Apache-2.0

package admin_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/base/wait"
	"gregor/internal/client"
	. "gregor/internal/client/admin"
	"gregor/internal/testing/assert"
)

// join starts a member that reads "orders", and returns when its group is stable with both partitions assigned.
func (f *fixture) join(group string, opts ...kgo.Opt) *Group {
	f.t.Helper()
	f.connect(append(opts, kgo.ConsumeTopics("orders"), kgo.ClientID("reader"))...)
	for {
		groups, err := DescribeGroups(f.ctx, f.cl, []string{group})
		if err == nil && len(groups) == 1 {
			g := groups[0]
			if g.State == "Stable" && len(g.Members) == 1 && len(g.Members[0].Assigned["orders"]) == 2 {
				return g
			}
		}
		if wait.Sleep(f.ctx, 20*time.Millisecond) != nil {
			f.t.Fatalf("group %s did not become stable; last error: %v", group, err)
		}
	}
}

func TestDescribeGroupsOfEachType(t *testing.T) {
	f := start(t, brokertest.Override("group.initial.rebalance.delay.ms=0"))
	classic := f.join("classic", kgo.ConsumerGroup("classic"), kgo.Balancers(kgo.RoundRobinBalancer()), kgo.InstanceID("host-1"))
	assert.Equal(t, "the classic group", []string{classic.Type, classic.Protocol, classic.Assignor},
		[]string{"classic", "consumer", "roundrobin"})
	assert.Equal(t, "its subscription", classic.Subscribed, []string{"orders"})
	assert.Equal(t, "its coordinator", classic.Coordinator.NodeID, 1)
	assert.Equal(t, "its member's instance id", classic.Members[0].InstanceID, kmsg.StringPtr("host-1"))
	share := f.join("share", kgo.ShareGroup("share"))
	assert.Equal(t, "type of the share group", share.Type, ShareGroup)
	assert.Equal(t, "the share group is refused as one", share.CheckShare() != nil, false)
	assert.Equal(t, "the classic group is refused as a share group", classic.CheckShare() != nil, true)

	heartbeat := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	heartbeat.Group = "consumer"
	heartbeat.MemberID = "member-1"
	heartbeat.RebalanceTimeoutMillis = 60_000
	heartbeat.SubscribedTopicNames = []string{"orders"}
	heartbeat.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	resp, err := heartbeat.RequestWith(f.ctx, f.cl)
	f.check(err)
	f.check(client.CodeError(resp.ErrorCode, resp.ErrorMessage))

	ids := []string{"share", "none", "consumer", "classic"}
	summary := func(groups []*Group, err error) (lines []string) {
		f.check(err)
		for _, g := range groups {
			if g.Missing() {
				lines = append(lines, g.ID+" is missing")
			} else {
				lines = append(lines, fmt.Sprintf("%s: %s, %d member", g.ID, g.Type, len(g.Members)))
			}
		}
		return lines
	}
	assert.Equal(t, "groups of any type", summary(DescribeGroups(f.ctx, f.cl, ids)),
		[]string{"classic: classic, 1 member", "consumer: consumer, 1 member", "share: share, 1 member"})
	assert.Equal(t, "consumer groups", summary(DescribeConsumerGroups(f.ctx, f.cl, ids)),
		[]string{"classic: classic, 1 member", "consumer: consumer, 1 member", "none is missing", "share is missing"})
	f.Fail(kmsg.ConsumerGroupDescribe, kerr.UnsupportedVersion, 1)
	assert.Equal(t, "consumer groups without ConsumerGroupDescribe", summary(DescribeConsumerGroups(f.ctx, f.cl, []string{"classic", "none"})),
		[]string{"classic: classic, 1 member", "none is missing"})

	listed, err := ListGroups(f.ctx, f.cl, nil, []string{"Share"})
	f.check(err)
	if len(listed) != 1 || listed[0].Group != "share" {
		t.Errorf("listed share groups = %+v, want only share", listed)
	}
	withLag, err := GroupWithLag(f.ctx, f.cl, "share")
	f.check(err)
	assert.Equal(t, "partitions of the share group", len(withLag.Partitions), 2)

	f.Fail(kmsg.ListGroups, kerr.UnknownServerError, 1)
	_, err = ListGroups(f.ctx, f.cl, nil, nil)
	isError(t, "listing when a broker fails", err, kerr.UnknownServerError)
}

func TestLagAndObservation(t *testing.T) {
	f := start(t)
	f.produce(f.cl, 0, 5)
	f.produce(f.cl, 1, 2)
	f.check(client.AwaitCoordinators(f.ctx, f.cl, client.GroupCoordinator, "billing"))
	_, err := ObserveGroup(f.ctx, f.cl, "billing")
	assert.Equal(t, "error for a group that does not exist", fmt.Sprint(err), "there is no group billing")

	f.check(SetOffsets(f.ctx, f.cl, "billing", false, map[client.TopicPartition]int64{orders(0): 1}))
	first, err := ObserveGroup(f.ctx, f.cl, "billing")
	f.check(err)
	assert.Equal(t, "lag, with a partition that has no offset", first.Lag(), 4)
	assert.Equal(t, "committed offsets", first.Committed(), map[client.TopicPartition]int64{orders(0): 1})
	assert.Equal(t, "next offset of orders-0", first.Facts[orders(0)].Next, 1)

	f.produce(f.cl, 1, 4)
	f.check(SetOffsets(f.ctx, f.cl, "billing", false, map[client.TopicPartition]int64{orders(0): 5, orders(1): 6}))
	second, err := ObserveGroup(f.ctx, f.cl, "billing")
	f.check(err)
	second.MoveAfter(first, 2*time.Second)
	assert.Equal(t, "rates over two seconds", *second.Compare(first, time.Minute), Rates{Consumed: 2, Produced: 2})
}
