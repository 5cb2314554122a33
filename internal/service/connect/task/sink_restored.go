// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/topics"
	recordbatch "gregor/internal/protocol/batch"
	"gregor/internal/service/connect/tablesink"
)

// This file finds where the restored records of a partition end, whatever producers have written since.
//
// A restore ends with a new leader epoch, whose first batches abort the open transactions and are followed by a barrier. So the search
// reads only the beginning of each epoch. It goes backwards, because the restored records may contain the barrier of an earlier restore.

// RestoredEnds implements tablesink.Runtime.
func (a *attempt) RestoredEnds(ctx context.Context, topic string) (map[int32]int64, error) {
	logs, err := a.DescribeTopic(ctx, topic)
	if err != nil {
		return nil, err
	}
	consumer := a.sinkConsumer.Load()
	described, err := topics.Describe(ctx, consumer, topic, false)
	if err != nil {
		return nil, err
	}

	ends := map[int32]int64{}
	for _, p := range described.Partitions {
		search := barrierSearch{client: consumer, topic: topic, topicID: described.TopicID, partition: p, log: logs.Partitions[p.Partition]}
		end, isFound, err := search.run(ctx)
		switch {
		case err != nil:
			return nil, fmt.Errorf("find the end of the restored records of %s-%d: %w", topic, p.Partition, err)
		case isFound:
			ends[p.Partition] = end
		case search.log.Start > 0: // A whole log without a barrier is that of a partition that was added after the restore.
			return nil, tablesink.ErrNotRestored
		}
	}
	if len(ends) == 0 {
		return nil, tablesink.ErrNotRestored
	}
	return ends, nil
}

type barrierSearch struct {
	client    *kgo.Client
	topic     string
	topicID   [16]byte
	partition kmsg.MetadataResponseTopicPartition
	log       tablesink.Log
}

// run returns the first offset of the last epoch that begins with a barrier.
func (s barrierSearch) run(ctx context.Context) (start int64, isFound bool, _ error) {
	if s.partition.Leader < 0 || s.partition.LeaderEpoch < 0 {
		return 0, false, kerr.LeaderNotAvailable
	}

	for epoch := s.partition.LeaderEpoch; epoch > 0; {
		var request kadm.OffsetForLeaderEpochRequest
		request.Add(s.topic, s.partition.Partition, epoch-1)
		answers, err := kadm.NewClient(s.client).OffsetForLeaderEpoch(ctx, request)
		if err != nil {
			return 0, false, err
		}
		previous, isAnswered := answers[s.topic][s.partition.Partition]
		if !isAnswered || previous.Err != nil || previous.EndOffset < 0 {
			return 0, false, errors.Join(errors.New("the leader does not tell where an epoch ends"), previous.Err)
		}

		start = max(previous.EndOffset, s.log.Start)
		isFound, err = s.hasBarrierAt(ctx, start)
		if err != nil || isFound || start == s.log.Start {
			return start, isFound, err
		}
		epoch = min(previous.LeaderEpoch, epoch-1)
	}
	return 0, false, nil
}

// hasBarrierAt skips the markers of transactions.
func (s barrierSearch) hasBarrierAt(ctx context.Context, offset int64) (bool, error) {
	for offset < s.log.End {
		first, err := s.fetchBatch(ctx, offset)
		if err != nil || !first.Attributes().Control() {
			return false, err
		}
		if first.IsBarrier() {
			return true, nil
		}
		offset = max(offset, first.LastOffset()) + 1
	}
	return false, nil
}

func (s barrierSearch) fetchBatch(ctx context.Context, offset int64) (recordbatch.View, error) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition, partition.FetchOffset = s.partition.Partition, offset
	partition.PartitionMaxBytes = 1 // A broker sends the first batch whatever its size.
	request := kmsg.NewPtrFetchRequest()
	request.MinBytes, request.MaxWaitMillis = 1, 5000
	request.Topics = []kmsg.FetchRequestTopic{
		{Topic: s.topic, TopicID: s.topicID, Partitions: []kmsg.FetchRequestTopicPartition{partition}},
	}

	response, err := request.RequestWith(ctx, s.client.Broker(int(s.partition.Leader)))
	if err != nil {
		return nil, err
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, err
			}
			if len(p.RecordBatches) >= recordbatch.HeaderSize {
				return recordbatch.View(p.RecordBatches), nil
			}
		}
	}
	return nil, fmt.Errorf("the leader has sent no batch for offset %d", offset)
}
