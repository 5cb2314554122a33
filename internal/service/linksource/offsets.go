// SPDX-License-Identifier: Apache-2.0

package linksource

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/link"
	"gregor/internal/broker/link/plan"
	"gregor/internal/client/fetch"
)

// The special timestamps of ListOffsets.
const (
	latest   = -1
	earliest = -2
)

func (s *source) Starts(ctx context.Context, broker int32, partitions []plan.Position) []plan.Offset {
	return s.listOffsets(ctx, broker, partitions, earliest)
}

func (s *source) Ends(ctx context.Context, broker int32, partitions []plan.Position) []plan.Offset {
	ends := s.listOffsets(ctx, broker, partitions, latest)
	for i, p := range partitions {
		// A log of an old format has no epochs. The leader has checked the one in the request.
		ends[i].Epoch = max(ends[i].Epoch, p.LeaderEpoch)
		if plan.IsNameID(p.TopicID) {
			ends[i].Epoch = p.LeaderEpoch
		}
	}
	return ends
}

type partitionName struct {
	topic     string
	partition int32
}

func (s *source) listOffsets(ctx context.Context, broker int32, partitions []plan.Position, timestamp int64) []plan.Offset {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	for _, p := range partitions {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		asked := kmsg.NewListOffsetsRequestTopicPartition()
		asked.Partition, asked.CurrentLeaderEpoch = p.Partition, wireEpoch(p)
		asked.Timestamp = timestamp
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, asked)
	}
	return s.askLeader(broker, partitions, func(leader kmsg.Requestor, found map[partitionName]plan.Offset) error {
		resp, err := req.RequestWith(ctx, leader)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				err := refusal(p.ErrorCode, "Describe")
				found[partitionName{t.Topic, p.Partition}] = plan.Offset{Offset: p.Offset, Epoch: p.LeaderEpoch, Err: err}
			}
		}
		return nil
	})
}

func (s *source) EpochEnds(ctx context.Context, broker int32, partitions []plan.Position) []plan.Offset {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1
	for _, p := range partitions {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: p.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: p.Partition, CurrentLeaderEpoch: p.LeaderEpoch, LeaderEpoch: int32(p.Offset),
		})
	}
	return s.askLeader(broker, partitions, func(leader kmsg.Requestor, found map[partitionName]plan.Offset) error {
		resp, err := req.RequestWith(ctx, leader)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				err := refusal(p.ErrorCode, "Describe")
				found[partitionName{t.Topic, p.Partition}] = plan.Offset{Offset: p.EndOffset, Epoch: p.LeaderEpoch, Err: err}
			}
		}
		return nil
	})
}

// askLeader returns what ask finds, in the order of the partitions.
func (s *source) askLeader(
	broker int32, partitions []plan.Position, ask func(kmsg.Requestor, map[partitionName]plan.Offset) error,
) []plan.Offset {
	if len(partitions) == 0 {
		return nil
	}
	found := map[partitionName]plan.Offset{}
	c, err := s.connect()
	if err == nil {
		err = s.explain(ask(c.Broker(int(broker)), found))
	}
	if err == nil {
		err = fetch.ErrIncomplete
	}
	offsets := make([]plan.Offset, len(partitions))
	for i, p := range partitions {
		offset, ok := found[partitionName{p.Topic, p.Partition}]
		if !ok {
			offset.Err = err
		}
		offsets[i] = offset
	}
	return offsets
}

// fetchWait is how long a leader waits for records. New partitions join a session after it.
const fetchWait = 500 * time.Millisecond

// session implements link.Session.
type session struct {
	source *source
	broker int32
	fetch  fetch.Session
	used   *connection // by the last fetch; nil: it failed, or there was none
}

func (s *source) Session(broker int32) link.Session { return &session{source: s, broker: broker} }

func (s *session) Want(p plan.Position, maxBytes int32) { s.fetch.Want(partitionOf(p, maxBytes)) }

func partitionOf(p plan.Position, maxBytes int32) fetch.Partition {
	return fetch.Partition{
		Topic: p.Topic, TopicID: p.TopicID, ByName: plan.IsNameID(p.TopicID), Index: p.Partition, LeaderEpoch: wireEpoch(p),
		Offset: p.Offset, MaxBytes: maxBytes,
	}
}

func fetchedOf(b fetch.Batches) plan.Fetched {
	return plan.Fetched{
		TopicID: b.TopicID, ByName: b.ByName, Partition: b.Partition, Err: refusal(b.ErrorCode, "Read"),
		Start: b.LogStartOffset, HighWatermark: b.HighWatermark, Records: b.RecordBatches,
	}
}

func (s *session) Drop(p plan.Position) { s.fetch.Drop(p.TopicID, p.Partition) }

var errReconnected = errors.New("the connection was made anew")

func (s *session) Fetch(ctx context.Context, maxBytes int32) (fetched []plan.Fetched, complete bool, err error) {
	used := s.used
	s.used = nil
	c, err := s.source.connect()
	if err != nil {
		s.fetch.Reset()
		return nil, false, err
	}
	dials := c.dialsOf(s.broker).Load()
	batches, complete, err := s.fetch.Fetch(ctx, c.Broker(int(s.broker)), maxBytes, fetchWait)
	if err != nil {
		return nil, false, s.source.explain(err)
	}
	if used != nil && (used != c || c.dialsOf(s.broker).Load() != dials) {
		s.fetch.Reset()
		return nil, false, errReconnected
	}
	s.used = c
	fetched = make([]plan.Fetched, len(batches))
	for i, b := range batches {
		fetched[i] = fetchedOf(b)
	}
	return fetched, complete, nil
}
