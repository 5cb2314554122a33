// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const produceTimeoutMillis = 10_000

// sender is the idempotent part of a Producer (KIP-98). One batch of a partition is in flight,
// and it is repeated unchanged. One goroutine at a time uses the sender and its targets.
type sender struct {
	*Client
	compressor      kgo.Compressor
	transactionalID *string                     // nil for at least once
	permit          func(context.Context) error // only for at least once
	id              producerID
	inTransaction   map[Partition]bool // only without KIP-890
	stopped         context.Context
	stop            context.CancelFunc
}

type producerID struct {
	id    int64
	epoch int16
}

// target is a partition to write to.
type target struct {
	Partition
	topicID  [16]byte
	leader   int32      // -1 if it is not known
	producer producerID // that sequence belongs to
	sequence int32
	batches  []*batch
	err      error // of the last attempt
}

func newSender(c *Client) *sender {
	s := &sender{Client: c, id: producerID{-1, -1}, inTransaction: map[Partition]bool{}}
	s.compressor, _ = c.kgo.OptValue(kgo.WithCompressor).(kgo.Compressor)
	s.stopped, s.stop = context.WithCancel(context.Background())
	return s
}

// send returns when all batches of the targets are acknowledged.
func (s *sender) send(ctx context.Context, targets []*target) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.stopped, cancel)()
	return s.Retry(ctx, "write records", func(ctx context.Context) error {
		targets = slices.DeleteFunc(targets, func(t *target) bool { return len(t.batches) == 0 })
		if err := s.prepare(ctx, targets); err != nil {
			return err
		}
		byLeader := map[int32][]*target{}
		for _, t := range targets {
			if t.leader >= 0 {
				byLeader[t.leader] = append(byLeader[t.leader], t)
			}
		}
		var requests sync.WaitGroup
		for leader, led := range byLeader {
			requests.Go(func() { s.sendTo(ctx, leader, led) })
		}
		requests.Wait()
		return worstError(targets)
	})
}

func worstError(targets []*target) (err error) {
	for _, t := range targets {
		if t.err != nil && (err == nil || !transient(t.err)) {
			err = t.wrap(t.err)
		}
	}
	if err != nil && transient(err) {
		return fmt.Errorf("%w: a broker is unreachable, has a full disk or lacks replicas", err)
	}
	return err
}

func (s *sender) prepare(ctx context.Context, targets []*target) error {
	if s.id.id < 0 {
		if err := s.initialize(ctx); err != nil {
			return err
		}
	}
	if err := s.locate(ctx, targets); err != nil {
		return err
	}
	return s.addToTransaction(ctx, targets)
}

// locate finds the leaders of new partitions and of those that failed.
func (s *sender) locate(ctx context.Context, targets []*target) error {
	var due []*target
	var names []string
	for _, t := range targets {
		if t.leader < 0 {
			due, names = append(due, t), append(names, t.Topic)
		}
	}
	if due == nil {
		return nil
	}
	topics, err := s.metadata(ctx, false, names)
	if err != nil {
		return err
	}
	for _, t := range due {
		topic, exists := topics[t.Topic]
		if t.topicID != [16]byte{} && t.topicID != topic.TopicID {
			return RollbackError{t.wrap(errors.New("the topic was deleted"))}
		}
		t.topicID, t.err = topic.TopicID, kerr.LeaderNotAvailable
		if !exists {
			t.err = kerr.UnknownTopicOrPartition
		}
		if i := slices.IndexFunc(topic.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Partition == t.Index }); i >= 0 {
			t.leader = topic.Partitions[i].Leader
		}
	}
	return nil
}

// sendTo sends to one broker until each target has failed or has no more batches.
func (s *sender) sendTo(ctx context.Context, leader int32, targets []*target) {
	for len(targets) > 0 {
		results := map[Partition]kmsg.ProduceResponseTopicPartition{}
		resp, err := s.produce(ctx, leader, targets)
		if err == nil {
			err = errors.New("the response lacks the partition")
			for _, t := range resp.Topics {
				for _, p := range t.Partitions {
					results[Partition{t.Topic, p.Partition}] = p
				}
			}
		}
		for _, t := range targets {
			if result, ok := results[t.Partition]; ok {
				t.accept(result)
			} else {
				t.leader, t.err = -1, err
			}
		}
		targets = slices.DeleteFunc(targets, func(t *target) bool { return t.err != nil || len(t.batches) == 0 })
	}
}

func (s *sender) produce(ctx context.Context, leader int32, targets []*target) (*kmsg.ProduceResponse, error) {
	req := s.produceRequest(targets)
	if s.permit != nil {
		if err := s.permit(ctx); err != nil {
			return nil, err
		}
	}
	return req.RequestWith(ctx, s.kgo.Broker(int(leader)))
}

func (s *sender) produceRequest(targets []*target) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID, req.Acks, req.TimeoutMillis = s.transactionalID, -1, produceTimeoutMillis
	header := kmsg.RecordBatch{ProducerID: s.id.id, ProducerEpoch: s.id.epoch}
	if s.transactionalID != nil {
		header.Attributes = transactionalBit
	}
	for _, t := range targets {
		if t.producer != s.id {
			t.producer, t.sequence = s.id, 0
		}
		i := slices.IndexFunc(req.Topics, func(r kmsg.ProduceRequestTopic) bool { return r.Topic == t.Topic })
		if i < 0 {
			i, req.Topics = len(req.Topics), append(req.Topics, kmsg.ProduceRequestTopic{Topic: t.Topic})
		}
		header.FirstSequence = t.sequence
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, kmsg.ProduceRequestTopicPartition{Partition: t.Index, Records: t.batches[0].seal(header, s.compressor)})
	}
	return req
}

// accept applies the broker's answer to the first batch.
func (t *target) accept(result kmsg.ProduceResponseTopicPartition) {
	t.err = kerr.ErrorForCode(result.ErrorCode)
	if t.err != nil && !errors.Is(t.err, kerr.DuplicateSequenceNumber) {
		t.leader = -1
		if result.ErrorMessage != nil {
			t.err = fmt.Errorf("%w (%s)", t.err, *result.ErrorMessage)
		}
		return
	}
	b := t.batches[0]
	t.sequence = (t.sequence + int32(b.records.Count)) & math.MaxInt32
	t.batches, t.err = slices.Delete(t.batches, 0, 1), nil
	b.acknowledged(result.BaseOffset)
}
