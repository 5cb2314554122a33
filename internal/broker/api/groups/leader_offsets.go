// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/replica"
)

// leaderOffsetsTimeout limits the wait for each leader, so that the answers of the other
// leaders are still used if one leader does not respond.
const leaderOffsetsTimeout = 10 * time.Second

type topicPartition struct {
	topic     string
	partition int32
}

// LeaderOffsets asks the leaders of partitions for offsets, on behalf of coordinators.
type LeaderOffsets struct {
	Cluster GroupCluster
	// NodeID is this broker's id. Own lists offsets on this broker, and Ask sends the request to
	// another broker.
	NodeID int32
	Own    *api.Offsets
	Ask    func(ctx context.Context, broker int32, req *kmsg.ListOffsetsRequest) (*kmsg.ListOffsetsResponse, error)
}

// Sizes takes the number of partitions of each topic. For each partition it returns how many
// offsets lie between the log start and the high watermark, or -1 if the partition's leader has not
// reported both offsets.
func (l *LeaderOffsets) Sizes(ctx context.Context, partitions map[string]int32) map[string][]int64 {
	ctx, cancel := context.WithTimeout(ctx, leaderOffsetsTimeout)
	defer cancel()

	var all []topicPartition
	for topic, n := range partitions {
		for partition := range n {
			all = append(all, topicPartition{topic, partition})
		}
	}

	sizes, extents := map[string][]int64{}, l.extents(ctx, all)
	for _, p := range all {
		size := int64(-1)
		if e, isAnswered := extents[p]; isAnswered && e.errorCode == 0 && e.end >= 0 {
			size = max(e.end-e.start, 0)
		}
		sizes[p.topic] = append(sizes[p.topic], size)
	}
	return sizes
}

// extent is the log start and the high watermark of a partition, unless errorCode is set. end is -1 while the leader does not know it.
type extent struct {
	start, end int64
	errorCode  int16
}

// extents asks the leaders in parallel, and leaves out the partitions for which it gets no answer.
func (l *LeaderOffsets) extents(ctx context.Context, partitions []topicPartition) map[topicPartition]extent {
	byLeader := map[int32][]topicPartition{}
	for _, p := range partitions {
		if leader, ok := l.Cluster.Leads(p.topic, p.partition); ok {
			byLeader[leader] = append(byLeader[leader], p)
		}
	}

	var mu sync.Mutex
	var wg sync.WaitGroup
	extents := map[topicPartition]extent{}
	for leader, led := range byLeader {
		wg.Go(func() {
			starts := l.list(ctx, leader, replica.Earliest, led)
			ends := l.list(ctx, leader, replica.Latest, led)
			mu.Lock()
			defer mu.Unlock()
			for _, p := range led {
				start, hasStart := starts[p]
				end, hasEnd := ends[p]
				if end.ErrorCode == kerr.OffsetNotAvailable.Code { // On full disks, that lasts until groups have drained the topic.
					end.ErrorCode, end.Offset = 0, -1
				}
				if hasStart && hasEnd {
					extents[p] = extent{start: start.Offset, end: end.Offset, errorCode: cmp.Or(start.ErrorCode, end.ErrorCode)}
				}
			}
		})
	}
	wg.Wait()
	return extents
}

// list sends one ListOffsets request with the given timestamp to a leader, for the partitions in
// led. It returns nil if the request fails.
func (l *LeaderOffsets) list(
	ctx context.Context, leader int32, timestamp int64, led []topicPartition,
) map[topicPartition]kmsg.ListOffsetsResponseTopicPartition {
	req := &kmsg.ListOffsetsRequest{Version: 7, ReplicaID: api.ConsumerReplica}
	seen := api.SeenSet[topicPartition]{}
	for _, at := range led {
		if seen.Add(at) {
			p := kmsg.ListOffsetsRequestTopicPartition{Partition: at.partition, CurrentLeaderEpoch: replica.NoEpoch, Timestamp: timestamp}
			topic := kmsg.ListOffsetsRequestTopic{Topic: at.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}
			req.Topics = append(req.Topics, topic)
		}
	}

	var resp kmsg.Response
	var err error
	if leader == l.NodeID {
		resp, err = l.Own.ListForBroker(ctx, req)
	} else {
		resp, err = l.Ask(ctx, leader, req)
	}
	if err != nil {
		return nil
	}

	answers := map[topicPartition]kmsg.ListOffsetsResponseTopicPartition{}
	for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
		for _, p := range t.Partitions {
			answers[topicPartition{t.Topic, p.Partition}] = p
		}
	}
	return answers
}
