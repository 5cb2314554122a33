// SPDX-License-Identifier: Apache-2.0

package rights

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// addShareRequests adds the requests of share groups. None creates state, and those for share
// coordinators are sent only without the right.
func addShareRequests(out map[string]func() kmsg.Request, id [16]byte) {
	group, topic, member := "x-queue", "x-orders", "member"
	for _, req := range []kmsg.Request{
		&kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: member, SubscribedTopicNames: []string{"x-absent"}},
		&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{group}},
		&kmsg.ShareFetchRequest{GroupID: &group, MemberID: &member, MaxBytes: 1000, MaxRecords: 1, BatchSize: 1,
			Topics: []kmsg.ShareFetchRequestTopic{{TopicID: id, Partitions: make([]kmsg.ShareFetchRequestTopicPartition, 1)}}},
		&kmsg.ShareAcknowledgeRequest{GroupID: &group, MemberID: &member},
		&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{
			{GroupID: group, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: "x-absent", Partitions: []int32{0}}}}}},
		&kmsg.AlterShareGroupOffsetsRequest{GroupID: "x-idle",
			Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
				{Topic: "x-absent", Partitions: make([]kmsg.AlterShareGroupOffsetsRequestTopicPartition, 1)},
			}},
		&kmsg.DeleteShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}},
		&kmsg.InitializeShareGroupStateRequest{GroupID: group,
			Topics: []kmsg.InitializeShareGroupStateRequestTopic{
				{TopicID: id, Partitions: make([]kmsg.InitializeShareGroupStateRequestTopicPartition, 1)},
			}},
		&kmsg.ReadShareGroupStateRequest{GroupID: group,
			Topics: []kmsg.ReadShareGroupStateRequestTopic{
				{TopicID: id, Partitions: make([]kmsg.ReadShareGroupStateRequestTopicPartition, 1)},
			}},
		&kmsg.WriteShareGroupStateRequest{GroupID: group,
			Topics: []kmsg.WriteShareGroupStateRequestTopic{
				{TopicID: id, Partitions: make([]kmsg.WriteShareGroupStateRequestTopicPartition, 1)},
			}},
		&kmsg.DeleteShareGroupStateRequest{GroupID: group,
			Topics: []kmsg.DeleteShareGroupStateRequestTopic{
				{TopicID: id, Partitions: make([]kmsg.DeleteShareGroupStateRequestTopicPartition, 1)},
			}},
		&kmsg.ReadShareGroupStateSummaryRequest{GroupID: group,
			Topics: []kmsg.ReadShareGroupStateSummaryRequestTopic{
				{TopicID: id, Partitions: make([]kmsg.ReadShareGroupStateSummaryRequestTopicPartition, 1)},
			}},
	} {
		out[kmsg.NameForKey(req.Key())] = func() kmsg.Request { return req }
	}
	out["FindCoordinator share"] = func() kmsg.Request {
		return &kmsg.FindCoordinatorRequest{CoordinatorType: 2, CoordinatorKeys: []string{"invalid"}}
	}
	out["ShareGroupHeartbeat leave"] = func() kmsg.Request {
		return &kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: member, MemberEpoch: -1}
	}
}
