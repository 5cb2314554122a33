// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/config"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/testing/assert"
)

func TestAConsumerWaitsUntilTheLeaderTellsItsFirstOffset(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lastAnswer int16
		want       int64
	}{
		"the leader answers":         {0, 40},
		"the brokers may not ask":    {kerr.TopicAuthorizationFailed.Code, 0},
		"the leader knows of no end": {kerr.OffsetNotAvailable.Code, 40},
	} {
		for _, stable := range []bool{false, true} {
			inGroups(t, func(t *testing.T, f *groupFixture) {
				answer := kerr.NotLeaderForPartition.Code
				ask := func(_ context.Context, _ int32, req *kmsg.ListOffsetsRequest) (*kmsg.ListOffsetsResponse, error) {
					partitions := []kmsg.ListOffsetsResponseTopicPartition{{ErrorCode: answer, Offset: 40}}
					if answer == kerr.OffsetNotAvailable.Code && req.Topics[0].Partitions[0].Timestamp == replica.Earliest {
						partitions[0].ErrorCode = 0
					}
					topics := []kmsg.ListOffsetsResponseTopic{{Topic: "orders", Partitions: partitions}}
					return &kmsg.ListOffsetsResponse{Topics: topics}, nil
				}
				f.groups.Leaders = &LeaderOffsets{Cluster: f.world, NodeID: 9, Ask: ask}
				orders := meta.Resource{Type: meta.TopicResource, Name: "orders"}
				offsetsID, state := meta.UUID{0xff}, meta.Partition{Replicas: []int32{1}, Dirs: make([]meta.UUID, 1)}
				withGroupOfOrders(f, nil).apply(
					meta.TopicRecord{Name: internaltopic.Offsets, ID: offsetsID}, meta.PartitionRecord{Topic: offsetsID, Partition: state},
					meta.ConfigRecord{Resource: orders, Key: config.TopicRetentionGroups, Value: new("new")})
				f.member(3, "new")
				fetch := func(topics ...kmsg.OffsetFetchRequestTopic) *kmsg.OffsetFetchResponse {
					req := &kmsg.OffsetFetchRequest{Group: "new", RequireStable: stable, Topics: topics}
					return askGroups[*kmsg.OffsetFetchResponse](f, 7, req)
				}
				first := kmsg.OffsetFetchRequestTopic{Topic: "orders", Partitions: []int32{0}}

				f.code(fetch(first).ErrorCode, kerr.CoordinatorLoadInProgress)
				all := fetch()
				f.code(all.ErrorCode, nil)
				assert.Equal(t, name+": the topics that a tool gets meanwhile", len(all.Topics), 0)

				answer = c.lastAnswer
				assert.Equal(t, name+": the offset", fetch(first).Topics[0].Partitions[0].Offset, c.want)
				f.world.leaderless = true
				assert.Equal(t, name+": the offset without a leader", fetch(first).Topics[0].Partitions[0].Offset, c.want)
			})
		}
	}
}
