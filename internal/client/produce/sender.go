// SPDX-License-Identifier: Apache-2.0

// Package produce writes record batches for source tasks. franz-go's producer
// locks and keeps state for each record, which costs more than the rest of their work.
//
// Callers choose partitions and decide on retries.
package produce

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/connect"
	"gregor/internal/protocol/batch"
)

// Options are the settings of a Sender. It takes acks and timeouts from its client.
type Options struct {
	TransactionalID *string // nil without transactions
	TransactionsV2  bool    // KIP-890
	NotIdempotent   bool
	Compression     string // a valid compression.type
	MaxRequestBytes int    // of the batches in a request, unless it has only one; 0 for no limit
}

// Sender is an idempotent producer (KIP-98). One batch of a partition is in flight,
// and it is repeated unchanged. One goroutine at a time uses the sender and its targets.
type Sender struct {
	Options
	client        *kgo.Client
	codec         batch.Codec
	timeout       time.Duration
	noAcks        bool
	id            producerID
	inTransaction map[partition]bool // only without KIP-890
}

type producerID struct {
	id    int64
	epoch int16
}

var noProducerID = producerID{-1, -1}

var errNoAnswer = errors.New("the response lacks the partition")

// NewSender returns a sender for a client that has the option o.Versions.
func NewSender(client *kgo.Client, o Options) *Sender {
	s := &Sender{Options: o, client: client, id: noProducerID, inTransaction: map[partition]bool{}}
	for codec := range batch.Zstd + 1 {
		if strings.EqualFold(codec.String(), o.Compression) {
			s.codec = codec
		}
	}
	s.timeout, _ = client.OptValue(kgo.ProduceRequestTimeout).(time.Duration)
	s.noAcks = client.OptValue(kgo.RequiredAcks) == kgo.NoAck()
	return s
}

// Send makes one attempt to write all batches of the targets. It returns the targets that failed,
// or an error if it could not begin.
func (s *Sender) Send(ctx context.Context, targets []*Target) (failed []*Target, err error) {
	finished := func(t *Target) bool { return len(t.Batches) == 0 }
	targets = slices.DeleteFunc(slices.Clone(targets), finished)
	if len(targets) == 0 {
		return nil, nil
	}
	if err := s.prepare(ctx, targets); err != nil {
		return nil, err
	}
	byLeader := map[int32][]*Target{}
	for _, t := range targets {
		if t.leader >= 0 {
			byLeader[t.leader], t.err = append(byLeader[t.leader], t), nil
		}
	}
	var requests sync.WaitGroup
	for leader, led := range byLeader {
		requests.Go(func() { s.sendTo(ctx, leader, led) })
	}
	requests.Wait()
	return slices.DeleteFunc(targets, finished), nil
}

func (s *Sender) prepare(ctx context.Context, targets []*Target) error {
	if s.id == noProducerID && !s.NotIdempotent {
		if err := s.Initialize(ctx); err != nil {
			return err
		}
	}
	if err := s.locate(ctx, targets); err != nil {
		return err
	}
	return s.addToTransaction(ctx, targets)
}

// sendTo sends to one broker until each target has failed or has no more batches.
func (s *Sender) sendTo(ctx context.Context, leader int32, targets []*Target) {
	for len(targets) > 0 {
		s.sendFirstBatches(ctx, leader, s.fitRequest(targets))
		targets = slices.DeleteFunc(targets, func(t *Target) bool { return t.err != nil || len(t.Batches) == 0 })
	}
}

func (s *Sender) fitRequest(targets []*Target) []*Target {
	size := 0
	for i, t := range targets {
		size += t.Batches[0].builder.Size()
		if i > 0 && s.MaxRequestBytes > 0 && size > s.MaxRequestBytes {
			return targets[:i]
		}
	}
	return targets
}

func (s *Sender) sendFirstBatches(ctx context.Context, leader int32, targets []*Target) {
	results := map[partition]kmsg.ProduceResponseTopicPartition{}
	resp, err := s.request(ctx, leader, targets)
	if err == nil && !s.noAcks {
		err = errNoAnswer
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				results[partition{t.Topic, p.Partition}] = p
			}
		}
	}
	for _, t := range targets {
		switch result, ok := results[t.partition]; {
		case ok:
			t.accept(result)
		case err == nil:
			t.accept(kmsg.ProduceResponseTopicPartition{BaseOffset: -1})
		default:
			t.leader, t.err = -1, err
		}
	}
}

func (s *Sender) request(ctx context.Context, leader int32, targets []*Target) (*kmsg.ProduceResponse, error) {
	byTopic := map[string][]kmsg.ProduceRequestTopicPartition{}
	for _, t := range targets {
		records, err := s.encodeFirstBatch(t)
		if err != nil {
			return nil, connect.Permanent(err)
		}
		byTopic[t.Topic] = append(byTopic[t.Topic], kmsg.ProduceRequestTopicPartition{Partition: t.Index, Records: records})
	}
	req := kmsg.ProduceRequest{TransactionID: s.TransactionalID, TimeoutMillis: int32(s.timeout.Milliseconds())} // the client sets Acks
	for topic, partitions := range byTopic {
		req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{Topic: topic, Partitions: partitions})
	}
	return req.RequestWith(ctx, s.client.Broker(int(leader)))
}

func (s *Sender) encodeFirstBatch(t *Target) (batch.View, error) {
	if t.producer != s.id {
		t.producer, t.sequence = s.id, 0
	}
	b := t.Batches[0]
	b.attempts++
	if !s.NotIdempotent {
		b.builder.SetProducer(s.id.id, s.id.epoch, t.sequence)
		b.builder.SetTransactional(s.TransactionalID != nil)
	}
	return b.encode(s.codec)
}
