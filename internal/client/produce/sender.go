// SPDX-License-Identifier: Apache-2.0

package produce

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
)

// Options are the settings of a Sender. It takes acks, compression and timeouts from its client.
type Options struct {
	TransactionalID *string // It is nil without transactions.
	TransactionsV2  bool    // The cluster has KIP-890.
	NotIdempotent   bool
	// MaxRequestBytes limits the batches of a request, unless it has only one. 0 is no limit.
	MaxRequestBytes int
	// UsualBatchBytes is the size up to which the memory of a batch is used again, if that is above 2 MiB.
	UsualBatchBytes int
	// BeforeRequest may delay or refuse each request with batches. Calls for different leaders are concurrent.
	BeforeRequest func(context.Context) error
}

const (
	minRecycledBytes = 2 << 20
	// entryOverhead is the most that a request needs for a partition, besides the batch and the topic's name.
	entryOverhead = 16
	// unconfirmedLeaderAge is how long a leader is trusted with acks=0, where no response tells of a new one.
	unconfirmedLeaderAge = time.Second
)

// Sender writes the batches of targets, with the invariants of the package comment. One goroutine at a time uses
// the sender and its targets. Send starts a goroutine for each leader, which changes only the targets of that
// leader, and waits for them.
type Sender struct {
	options            Options
	cluster            kmsg.Requestor
	broker             func(id int32) kmsg.Requestor
	compressor         kgo.Compressor // It is nil without compression.
	requestTimeout     time.Duration
	transactionTimeout time.Duration
	noAcks             bool

	id            producerID
	inTransaction map[partition]bool // It is used only before KIP-890.
}

type producerID struct {
	id    int64
	epoch int16
}

var noProducerID = producerID{-1, -1}

// NewSender returns a sender for a client whose versions were limited by LimitVersions.
func NewSender(client *kgo.Client, o Options) *Sender {
	s := &Sender{
		options:       o,
		cluster:       client,
		broker:        func(id int32) kmsg.Requestor { return client.Broker(int(id)) },
		noAcks:        client.OptValue(kgo.RequiredAcks) == kgo.NoAck(),
		id:            noProducerID,
		inTransaction: map[partition]bool{},
	}
	s.compressor, _ = client.OptValue(kgo.WithCompressor).(kgo.Compressor)
	s.requestTimeout, _ = client.OptValue(kgo.ProduceRequestTimeout).(time.Duration)
	s.transactionTimeout, _ = client.OptValue(kgo.TransactionTimeout).(time.Duration)
	return s
}

// Send makes one attempt to write all batches of the targets. It returns the targets that failed,
// each of which has an Err, or an error if it could not begin.
func (s *Sender) Send(ctx context.Context, targets []*Target) (failed []*Target, _ error) {
	targets = slices.DeleteFunc(slices.Clone(targets), (*Target).finished)
	if len(targets) == 0 {
		return nil, nil
	}
	if s.id == noProducerID && !s.options.NotIdempotent {
		if err := s.Initialize(ctx); err != nil {
			return nil, err
		}
	}
	if err := s.locate(ctx, targets); err != nil {
		return nil, err
	}
	if err := s.addToTransaction(ctx, targets); err != nil {
		return nil, err
	}
	byLeader := map[int32][]*Target{}
	for _, t := range targets {
		if t.leader != noLeader {
			t.err = nil
			byLeader[t.leader] = append(byLeader[t.leader], t)
		}
	}
	var requests sync.WaitGroup
	for leader, led := range byLeader {
		requests.Go(func() { s.sendTo(ctx, leader, led) })
	}
	requests.Wait()
	return slices.DeleteFunc(targets, (*Target).finished), nil
}

// locate finds the leaders of new partitions and of those that failed, with one request.
func (s *Sender) locate(ctx context.Context, targets []*Target) error {
	var due []*Target
	topics := map[string]kmsg.MetadataResponseTopic{}
	for _, t := range targets {
		if t.leader == noLeader || (s.noAcks && time.Since(t.locatedAt) >= unconfirmedLeaderAge) {
			due = append(due, t)
			// This stays in place if the response lacks the topic, which does not mean that it was deleted.
			topics[t.Topic] = kmsg.MetadataResponseTopic{ErrorCode: kerr.LeaderNotAvailable.Code}
		}
	}
	if len(due) == 0 {
		return nil
	}
	req := kmsg.NewPtrMetadataRequest()
	for name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, s.cluster)
	if err != nil {
		return err
	}
	for _, topic := range resp.Topics {
		if topic.Topic != nil {
			topics[*topic.Topic] = topic
		}
	}
	for _, t := range due {
		t.setLeader(topics[t.Topic])
	}
	return nil
}

// sendTo sends to one broker until each target has failed or has no more batches.
func (s *Sender) sendTo(ctx context.Context, leader int32, targets []*Target) {
	for len(targets) > 0 {
		for _, t := range targets {
			t.fitFirstBatch()
		}
		s.sendFirstBatches(ctx, leader, s.fitRequest(targets))
		targets = slices.DeleteFunc(targets, func(t *Target) bool { return t.err != nil || t.finished() })
	}
}

// fitRequest returns those of the first targets whose first batches fit into one request.
func (s *Sender) fitRequest(targets []*Target) []*Target {
	limit := s.options.MaxRequestBytes
	size := 0
	for i, t := range targets {
		size += entryOverhead + len(t.Topic) + batch.HeaderSize + t.Batches[0].Size()
		if i > 0 && limit > 0 && size > limit {
			return targets[:i]
		}
	}
	return targets
}

func (s *Sender) sendFirstBatches(ctx context.Context, leader int32, targets []*Target) {
	resp, err := s.request(ctx, leader, targets)
	if err != nil {
		for _, t := range targets {
			t.failAttempt(err)
		}
		return
	}
	results := make(map[partition]kmsg.ProduceResponseTopicPartition, len(targets))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			results[partition{t.Topic, p.Partition}] = p
		}
	}
	for _, t := range targets {
		result, answered := results[t.partition]
		switch {
		case answered:
			s.apply(t, result)
		case s.noAcks:
			s.apply(t, kmsg.ProduceResponseTopicPartition{BaseOffset: -1})
		default:
			t.failAttempt(ErrMissingPartition)
		}
	}
}

// apply takes the leader's answer to the first batch of a target.
func (s *Sender) apply(t *Target, result kmsg.ProduceResponseTopicPartition) {
	err := refusal(result)
	switch {
	case TooLarge(err) && s.maySplit(t.Batches[0]):
		t.maxBatchSize = t.Batches[0].Size() / 4 * 3
		t.err = t.halve()
	case BlamesRecord(err):
		t.err = err // The leader is the right one.
		t.blamed = result.ErrorRecords
	case errors.Is(err, kerr.ConcurrentTransactions):
		t.fail(err)
	case err != nil:
		t.failAttempt(err)
	default:
		b := t.acknowledge(result.BaseOffset)
		if b.Size() <= max(s.options.UsualBatchBytes, minRecycledBytes) {
			b.recycle()
		}
	}
}

func (s *Sender) request(ctx context.Context, leader int32, targets []*Target) (*kmsg.ProduceResponse, error) {
	// The client sets Acks.
	req := kmsg.ProduceRequest{TransactionID: s.options.TransactionalID, TimeoutMillis: int32(s.requestTimeout.Milliseconds())}
	positions := map[string]int{}
	for _, t := range targets {
		records, err := s.sealFirstBatch(t)
		if err != nil {
			return nil, err
		}
		i, listed := positions[t.Topic]
		if !listed {
			i = len(req.Topics)
			positions[t.Topic] = i
			req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{Topic: t.Topic})
		}
		topic := &req.Topics[i]
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: t.Index, Records: records})
	}
	// This comes after the compression, so that no time passes between the permission and the request.
	if s.options.BeforeRequest != nil {
		if err := s.options.BeforeRequest(ctx); err != nil {
			return nil, err
		}
	}
	return req.RequestWith(ctx, s.broker(leader))
}

func (s *Sender) sealFirstBatch(t *Target) (batch.View, error) {
	if t.next.producer != s.id {
		t.next = sequence{producer: s.id}
	}
	return t.Batches[0].seal(t.next, s.Transactional(), s.compressor)
}
