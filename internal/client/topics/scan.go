// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Scan passes the committed records from next up to the topic's present end to visit, one partition at a time,
// and advances next. It waits for open transactions. It fetches by itself because a consumer cannot tell
// that it has reached an end whose last records were aborted or compacted away.
func Scan(ctx context.Context, cl *kgo.Client, topic string, next map[int32]int64, visit func([]*kgo.Record) error) error {
	return scan(ctx, cl, topic, kadm.NewClient(cl).ListEndOffsets, next, visit)
}

// ScanStable is Scan up to the first open transaction of each partition.
func ScanStable(ctx context.Context, cl *kgo.Client, topic string, next map[int32]int64, visit func([]*kgo.Record) error) error {
	return scan(ctx, cl, topic, kadm.NewClient(cl).ListCommittedOffsets, next, visit)
}

type listOffsets func(context.Context, ...string) (kadm.ListedOffsets, error)

func scan(ctx context.Context, cl *kgo.Client, topic string, listEnds listOffsets, next map[int32]int64, visit func([]*kgo.Record) error) error {
	var starts, ends kadm.ListedOffsets
	s := scanner{client: cl, topic: topic, decompressor: kgo.DefaultDecompressor()}
	err := Settle(ctx, func() (err error) {
		if starts, err = kadm.NewClient(cl).ListStartOffsets(ctx, topic); err == nil {
			ends, err = listEnds(ctx, topic)
		}
		return cmp.Or(err, starts.Error(), ends.Error())
	})
	if err != nil {
		return err
	}
	for p := range int32(len(ends[topic])) {
		end := ends[topic][p].Offset
		if next[p] > end {
			return kerr.OffsetOutOfRange
		}
		for next[p] = max(next[p], starts[topic][p].Offset); next[p] < end; {
			var records []*kgo.Record
			var after int64
			err := Settle(ctx, func() (err error) {
				if records, after, err = s.fetch(ctx, p, next[p]); err != nil {
					s.metadata.Partitions = nil
				}
				return err
			})
			records = slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Offset >= end })
			if err == nil && len(records) > 0 {
				err = visit(records)
			}
			if err != nil {
				return err
			}
			next[p] = min(after, end)
		}
	}
	return nil
}

type scanner struct {
	client       *kgo.Client
	topic        string
	decompressor kgo.Decompressor
	metadata     kmsg.MetadataResponseTopic
}

func (s *scanner) leader(ctx context.Context, partition int32) (_ *kgo.Broker, err error) {
	if s.metadata.Partitions == nil {
		if s.metadata, err = Describe(ctx, s.client, s.topic, false); err != nil {
			return nil, err
		}
	}
	for _, p := range s.metadata.Partitions {
		if p.Partition == partition && p.Leader >= 0 {
			return s.client.Broker(int(p.Leader)), nil
		}
	}
	return nil, kerr.LeaderNotAvailable
}

func (s *scanner) fetch(ctx context.Context, partition int32, offset int64) (_ []*kgo.Record, next int64, _ error) {
	leader, err := s.leader(ctx, partition)
	if err != nil {
		return nil, 0, err
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, 1<<20
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel, req.MinBytes, req.MaxWaitMillis = 1, 1, 200
	req.Topics = []kmsg.FetchRequestTopic{{Topic: s.topic, TopicID: s.metadata.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return nil, 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, offset, kerr.ErrorForCode(resp.ErrorCode) // without an error: throttled
	}
	raw := &resp.Topics[0].Partitions[0]
	options := kgo.ProcessFetchPartitionOpts{Topic: s.topic, Partition: partition, Offset: offset, IsolationLevel: kgo.ReadCommitted()}
	fetched, next := kgo.ProcessFetchPartition(options, raw, s.decompressor, nil)
	if len(raw.RecordBatches) == 0 && resp.ThrottleMillis == 0 {
		next = max(offset, raw.LastStableOffset) // compaction left nothing in between
	}
	return fetched.Records, next, fetched.Err
}
