// SPDX-License-Identifier: Apache-2.0

package node

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// startWithCoordinator returns a node whose group coordinator is loaded.
func startWithCoordinator(t *testing.T, settings ...string) *Node {
	v := newVoters(t, 1)
	v.more = append([]string{"offsets.topic.replication.factor=1", "offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0"},
		settings...)
	t.Cleanup(v.close)
	v.startAllWhole()

	v.await("a coordinator", func(n *Node) bool {
		ask(t, n, "", &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"})
		described := ask(t, n, "", &kmsg.DescribeGroupsRequest{Groups: []string{"g"}}).(*kmsg.DescribeGroupsResponse)
		return described.Groups[0].ErrorCode == 0
	})
	return v.nodes[0]
}

func TestGroupWithLargeMetadataFormsWithCompression(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	n := startWithCoordinator(t, fmt.Sprint("offsets.topic.compression.codec=", 1+random.IntN(4)))

	metadata := bytes.Repeat([]byte("topic-name"), 130_000+random.IntN(100_000))
	joined := ask(t, n, "", &kmsg.JoinGroupRequest{
		Version: 3, Group: "g", SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 600_000,
		ProtocolType: "test", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "p", Metadata: metadata}},
	}).(*kmsg.JoinGroupResponse)
	assert.NoError(t, kerr.ErrorForCode(joined.ErrorCode))

	sync := &kmsg.SyncGroupRequest{Group: "g", Generation: joined.Generation, MemberID: joined.MemberID}
	assert.NoError(t, kerr.ErrorForCode(ask(t, n, "", sync).(*kmsg.SyncGroupResponse).ErrorCode))
}

func TestRebalanceProtocolsReachTheRequests(t *testing.T) {
	t.Parallel()
	n := startWithCoordinator(t, "group.coordinator.rebalance.protocols=classic")

	// The requests are invalid, so a protocol that is on answers INVALID_REQUEST.
	consumer := ask(t, n, "", &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "g"}).(*kmsg.ConsumerGroupHeartbeatResponse)
	streams := ask(t, n, "", &kmsg.StreamsGroupHeartbeatRequest{Group: "g"}).(*kmsg.StreamsGroupHeartbeatResponse)
	share := ask(t, n, "", &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "g"}).(*kmsg.ShareGroupHeartbeatResponse)
	assert.Equal(t, "consumer group", consumer.ErrorCode, kerr.UnsupportedVersion.Code)
	assert.Equal(t, "streams group", streams.ErrorCode, kerr.UnsupportedVersion.Code)
	assert.Equal(t, "share group", share.ErrorCode, kerr.InvalidRequest.Code)
}
