// SPDX-License-Identifier: Apache-2.0

package linksource

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/client/admin"
	"gregor/internal/client/fetch"
)

func (s *source) Sample(ctx context.Context, broker int32, samples []plan.Sample, maxBytes int32) []plan.Fetched {
	type key struct {
		topic     meta.UUID
		partition int32
	}
	batches, err := s.fetchOnce(ctx, broker, samples, maxBytes)
	found := map[key]plan.Fetched{}
	for _, b := range batches {
		found[key{b.TopicID, b.Partition}] = fetchedOf(b)
	}
	if err == nil {
		err = fetch.ErrIncomplete
	}

	fetched := make([]plan.Fetched, len(samples))
	for i, p := range samples {
		f, ok := found[key{p.TopicID, p.Partition}]
		if !ok {
			f.Err = err
		}
		fetched[i] = f
	}
	return fetched
}

func (s *source) fetchOnce(ctx context.Context, broker int32, samples []plan.Sample, maxBytes int32) ([]fetch.Batches, error) {
	c, err := s.connect()
	if err != nil {
		return nil, err
	}
	partitions := make([]fetch.Partition, len(samples))
	for i, p := range samples {
		partitions[i] = partitionOf(p.Position, p.MaxBytes)
	}
	batches, err := fetch.Once(ctx, c.Broker(int(broker)), partitions, maxBytes)
	return batches, s.explain(err)
}

var errNoSizes = errors.New("the source does not tell them. That needs Kafka 1.0 or later, and the permission Describe on its cluster")

func (s *source) Sizes(ctx context.Context, broker int32, partitions []plan.Position) []plan.Offset {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	for _, p := range partitions {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: p.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, p.Partition)
	}

	return s.askLeader(broker, partitions, func(leader kmsg.Requestor, found map[partitionName]plan.Offset) error {
		versions, err := admin.ReadVersions(ctx, leader)
		if err != nil {
			return err
		}
		resp := &kmsg.DescribeLogDirsResponse{}
		if versions.Has(kmsg.DescribeLogDirs, 0) {
			resp, err = req.RequestWith(ctx, leader)
			if err != nil {
				return err
			}
		}

		// Early versions answer a user without the right with an empty list.
		for _, p := range partitions {
			found[partitionName{p.Topic, p.Partition}] = plan.Offset{Err: errNoSizes}
		}
		for _, dir := range resp.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					if !p.IsFuture {
						found[partitionName{t.Topic, p.Partition}] = plan.Offset{Offset: p.Size, Err: kerr.ErrorForCode(dir.ErrorCode)}
					}
				}
			}
		}
		return nil
	})
}
