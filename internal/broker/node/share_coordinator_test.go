// SPDX-License-Identifier: Apache-2.0

package node

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/node/hosted"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/testing/await"
)

// A cluster that an earlier release has founded gets share groups when the feature is raised.
func TestShareVersion(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1)
	v.features = olderFeatures()
	defer v.close()
	v.startAllWhole()
	stop(t, v.nodes[0])
	v.features = SupportedFeatures()
	v.startWhole(0)
	served := func(n *Node) bool {
		r := ask(t, n, "", &kmsg.ShareGroupHeartbeatRequest{Version: 1})
		return r.(*kmsg.ShareGroupHeartbeatResponse).ErrorCode != kerr.UnsupportedVersion.Code
	}
	if served(v.nodes[0]) {
		t.Error("a heartbeat is served without the feature")
	}
	v.await("share groups", func(n *Node) bool { return v.level(n, map[string]int16{shareVersion: 1}) == nil && served(n) })
}

// The state of a share group is pruned, survives its coordinator, and is deleted with the offsets and
// with the group.
func TestShareStateOnThreeNodes(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	v.more = []string{"offsets.topic.replication.factor=3", "offsets.topic.num.partitions=1",
		"share.coordinator.state.topic.replication.factor=3", "share.coordinator.state.topic.num.partitions=1",
		"share.coordinator.state.topic.prune.interval.ms=50", "share.coordinator.cold.partition.snapshot.interval.ms=50"}
	defer v.close()
	v.startAllWhole()
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	key := share.Key{Group: "q", Topic: v.create(v.nodes[0], "jobs", 1, 3).ID}
	cl, err := kgo.NewClient(kgo.SeedBrokers(v.nodes[0].Addr(""), v.nodes[1].Addr("")), kgo.DefaultProduceTopic("jobs"),
		kgo.UnknownTopicRetries(-1), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for range 10 {
		if err := cl.ProduceSync(t.Context(), kgo.StringRecord("job")).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	// until sends requests to the group coordinator until the response to the last one contains a text.
	until := func(want string, reqs ...kmsg.Request) {
		t.Helper()
		await.Until(t, "a response has "+want, func() (holds bool, got string) {
			find := &kmsg.FindCoordinatorRequest{CoordinatorKey: "q"}
			at := ask(t, cmp.Or(v.nodes...), "", find).(*kmsg.FindCoordinatorResponse).NodeID
			if at < 1 || v.nodes[at-1] == nil {
				return false, "the group has no coordinator"
			}
			for _, req := range reqs {
				req.SetVersion(req.MaxVersion())
				got = fmt.Sprintf("%+v", ask(t, v.nodes[at-1], "", req))
			}
			return strings.Contains(got, want), got
		})
	}
	join := &kmsg.ShareGroupHeartbeatRequest{GroupID: "q", MemberID: "m", SubscribedTopicNames: []string{"jobs"}}
	describe := &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"q"}}
	offsets := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{
		{GroupID: "q", Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: "jobs", Partitions: []int32{0}}}}}}
	alter := &kmsg.AlterShareGroupOffsetsRequest{GroupID: "q", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: "jobs", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 1}}}}}
	until("Topic:jobs Partitions:[0]", join, describe)
	until("ErrorCode:68", alter)

	v.await("write", func(n *Node) bool {
		state, err := n.coordination.shareState.Read(t.Context(), key, 7)
		state.Start, state.Complete, state.Batches = 3, 2, []share.Batch{{First: 5, Last: 6, State: 2, Count: 1}}
		return err == nil && n.coordination.shareState.Write(t.Context(), key, state) == nil
	})
	v.await("pruning", func(n *Node) bool {
		p, err := hosted.Partitions{Table: n.replicas.table, Image: &n.image}.Find(internaltopic.ShareState, 0)
		return err == nil && p.LogStart() > 0
	})
	v.kill(int(max(v.nodes[0].Image().Partition(internaltopic.ShareState, 0).Leader, 1)) - 1)
	until("StartOffset:3 LeaderEpoch:7 Lag:5 ", offsets)

	const none = "StartOffset:-1 LeaderEpoch:0 Lag:-1 ErrorCode:0"
	until("GroupState:Empty", &kmsg.ShareGroupHeartbeatRequest{GroupID: "q", MemberID: "m", MemberEpoch: -1}, describe)
	until(none,
		&kmsg.DeleteShareGroupOffsetsRequest{GroupID: "q", Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "jobs"}}}, offsets)
	until("Lag:9 ", alter, offsets)
	until("ErrorCode:69", &kmsg.DeleteGroupsRequest{Groups: []string{"q"}}, describe)
	until(none, offsets)
}
