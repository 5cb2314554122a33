// SPDX-License-Identifier: Apache-2.0

package bykey

// An application repeats its command after a conflict, so a written append must never be reported as one. An ordinary producer cannot
// promise that: it gives one error to all records of a batch, splits batches, and starts new sequences after a refusal.
//
// Here an append is one batch, and has a producer id to itself until it ends. Every attempt has the same sequence number, so the leader
// recognizes a duplicate. The leader may have forgotten the producer, however. For example, an append that expects offset 41 is written at
// 42, the response is lost, the producer's state expires, and the second attempt conflicts with offset 42. So after one attempt that may
// have been written, the only outcomes are success and ErrUnknownOutcome.

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/bytesize"
	"gregor/internal/client/fetch"
	"gregor/internal/client/produce"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/expect"
)

var (
	// ErrConflict means that the key's last record is not the expected one, and that nothing was written.
	ErrConflict = errors.New("conflict")
	// ErrUnknownOutcome is the only error after which the records may have been written. It wraps no other error, so that no
	// caller takes it for a refusal.
	ErrUnknownOutcome = errors.New("it is unknown whether the records were written")
	// ErrNotConditional means that the leader would not check a condition, which was therefore not sent.
	ErrNotConditional = errors.New("a condition needs a topic that was created with gregor.keys=conditional")
	// ErrInvalid means that the arguments of Append are wrong.
	ErrInvalid = errors.New("invalid append")

	errProducerReplaced = errors.New("the leader does not accept the producer's sequence")
)

// MaxAppendBytes keeps a request below the size at which brokers close the connection by default, which would leave the outcome unknown.
const MaxAppendBytes = 64 << 20

// refusals are the errors that a leader gives only before it writes. NOT_LEADER_OR_FOLLOWER, for example, can also follow the write.
var refusals = []error{
	kerr.InvalidUpdateVersion, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.MessageTooLarge, kerr.RecordListTooLarge,
	kerr.CorruptMessage, kerr.TopicAuthorizationFailed, kerr.PolicyViolation, kerr.NotEnoughReplicas, kerr.UnknownTopicID,
	kerr.ThrottlingQuotaExceeded,
}

// sequenceRefusals are refusals after which a new producer id can succeed.
var sequenceRefusals = []error{kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID, kerr.InvalidProducerEpoch}

// IsCondition tells whether only Append may set a header. A stored record may have such headers, so whatever copies
// a stored record must leave them out, as a leader does. Otherwise the copy would be refused.
func IsCondition(h kgo.RecordHeader) bool {
	return h.Key == expect.Header || h.Key == expect.TogetherHeader
}

// HasCondition tells whether a record has such a header.
func HasCondition(r *kgo.Record) bool { return slices.ContainsFunc(r.Headers, IsCondition) }

// Position is where the last record of an append was written.
type Position struct {
	Partition int32
	Offset    int64
}

// Append writes all records or none, if the key's last record is at the expected offset, which may be expect.None. It uses only the
// records' values, headers and timestamps.
func (t *Topic) Append(ctx context.Context, key []byte, expected int64, records []*kgo.Record) (Position, error) {
	a := &appending{topic: t}
	if err := a.encode(key, expected, records, time.Now()); err != nil {
		return Position{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}

	partition, conditional, err := t.home(ctx, key)
	if err != nil {
		return Position{}, err
	}
	if !conditional {
		err := t.CheckID(ctx) // The usual remedy is to create the topic again, which the caller must learn of.
		if errors.Is(err, fetch.ErrRecreated) {
			return Position{}, err
		}
		return Position{}, ErrNotConditional
	}

	a.Partition, a.producer = partition, t.producers.take()
	err = t.retry(ctx, a.attempt)
	if err != nil && a.doubt != nil {
		// The producer is dropped, because the leader could take its next batch for a duplicate of this one.
		return Position{}, fmt.Errorf("%w (%s)", ErrUnknownOutcome, a.doubt.Error())
	}
	t.producers.put(a.producer)
	return a.Position, err
}

// appending is the state of one append between its attempts.
type appending struct {
	Position
	topic    *Topic
	builder  batch.Builder
	producer *producer  // It is nil until an id has been obtained.
	sealed   batch.View // These are the bytes for that producer, or nil before its first attempt.
	doubt    error      // This is the error of the first attempt that may have been written.
}

func (a *appending) encode(key []byte, expected int64, records []*kgo.Record, now time.Time) error {
	switch {
	case len(records) == 0:
		return errors.New("an append needs at least one record")
	case expected < expect.None:
		return fmt.Errorf("the expected offset %d is negative", expected)
	case slices.ContainsFunc(records, HasCondition):
		return fmt.Errorf("the append sets the headers %s and %s itself", expect.Header, expect.TogetherHeader)
	}

	headers := []batch.Header{{Key: expect.Header, Value: expect.Format(expected)}}
	if len(records) > 1 {
		// The group is alone in its batch, so any id will do.
		headers = append(headers, batch.Header{Key: expect.TogetherHeader, Value: expect.Group{ID: "a", Count: len(records)}.Format()})
	}
	shared := len(headers)

	a.builder.Reset()
	for _, r := range records {
		if a.builder.Size()+Size(r) > MaxAppendBytes {
			return fmt.Errorf("an append has at most %s", bytesize.Text(MaxAppendBytes))
		}
		headers = headers[:shared]
		for _, h := range r.Headers {
			headers = append(headers, batch.Header(h))
		}
		at := r.Timestamp
		if at.IsZero() {
			at = now
		}
		a.builder.Append(at.UnixMilli(), key, r.Value, headers...)
	}
	return nil
}

func (a *appending) attempt(ctx context.Context) error {
	leader, err := a.topic.leader(ctx, a.Partition)
	if err != nil {
		return err
	}
	if err := a.seal(ctx); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}

	result, err := a.send(ctx, leader)
	if err == nil {
		return a.settle(result)
	}
	if failed, ok := errors.AsType[*net.OpError](err); !ok || failed.Op != "dial" {
		a.mayBeWritten(err)
	}
	return fetch.MarkConnectionError(err)
}

func (a *appending) mayBeWritten(cause error) {
	if a.doubt == nil {
		a.doubt = cause
	}
}

func (a *appending) seal(ctx context.Context) (err error) {
	if a.sealed != nil {
		return nil
	}
	if a.producer == nil {
		if a.producer, err = newProducer(ctx, a.topic.cluster); err != nil {
			return err
		}
	}

	a.builder.SetProducer(a.producer.id, a.producer.epoch, a.producer.next[a.Partition])
	a.sealed, err = a.builder.Bytes()
	if err == nil && a.topic.compressor != nil {
		a.sealed = produce.Compress(a.sealed, a.topic.compressor)
	}
	return err
}

// send lets the request outlive ctx, because franz-go would close the connection that other appends wait on. The client's own
// timeout or its Close ends the goroutine.
func (a *appending) send(ctx context.Context, leader fetch.Leader) (result kmsg.ProduceResponseTopicPartition, _ error) {
	req := &kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{{
		Topic: leader.Topic, TopicID: leader.TopicID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: a.Partition, Records: a.sealed}},
	}}}
	req.TimeoutMillis = produceTimeoutMillis

	var resp *kmsg.ProduceResponse
	answered := make(chan error, 1)
	go func() {
		var err error
		resp, err = req.RequestWith(context.WithoutCancel(ctx), a.topic.broker(leader.ID))
		answered <- err
	}()
	select {
	case <-ctx.Done():
		return result, ctx.Err()
	case err := <-answered:
		if err != nil {
			return result, err
		}
	}

	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return result, fetch.ErrIncomplete
	}
	return resp.Topics[0].Partitions[0], nil
}

// produceTimeoutMillis is how long the leader waits for its followers in one attempt.
const produceTimeoutMillis = 10_000

// settle applies the leader's answer to an attempt.
func (a *appending) settle(result kmsg.ProduceResponseTopicPartition) error {
	code := kerr.ErrorForCode(result.ErrorCode)
	switch {
	case code == nil && result.BaseOffset >= 0:
		count := int32(a.builder.Count())
		a.Offset = result.BaseOffset + int64(count) - 1
		a.producer.next[a.Partition] = batch.AddSequence(a.producer.next[a.Partition], count)
		return nil
	case code == nil:
		a.mayBeWritten(fetch.ErrIncomplete)
		return fetch.ErrIncomplete
	case slices.Contains(sequenceRefusals, code) && a.doubt == nil:
		a.producer, a.sealed = nil, nil
		return errProducerReplaced
	case !slices.Contains(refusals, code):
		a.mayBeWritten(code)
	}
	return explain(code, result)
}

func explain(code error, result kmsg.ProduceResponseTopicPartition) error {
	switch result.ErrorCode {
	case kerr.InvalidUpdateVersion.Code:
		code = ErrConflict
	case kerr.CorruptMessage.Code:
		code = fetch.ErrLostRecords
	}

	message := result.ErrorMessage
	if len(result.ErrorRecords) > 0 && result.ErrorRecords[0].ErrorMessage != nil {
		message = result.ErrorRecords[0].ErrorMessage
	}
	if message == nil {
		return code
	}
	return fmt.Errorf("%w (%s)", code, *message)
}

// producer is an idempotent producer's id, with the next sequence number of each partition.
type producer struct {
	id    int64
	epoch int16
	next  map[int32]int32
}

func newProducer(ctx context.Context, cluster kmsg.Requestor) (*producer, error) {
	resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, cluster)
	if err != nil {
		return nil, fetch.MarkConnectionError(err)
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}
	return &producer{id: resp.ProducerID, epoch: resp.ProducerEpoch, next: map[int32]int32{}}, nil
}

// producers are those without an append. The most recent one is reused first, so that the brokers keep state for only a few.
type producers struct {
	mu   sync.Mutex
	idle []*producer
}

// take returns nil if all producers are busy.
func (all *producers) take() (p *producer) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if last := len(all.idle) - 1; last >= 0 {
		p, all.idle = all.idle[last], all.idle[:last]
	}
	return p
}

func (all *producers) put(p *producer) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if p != nil {
		all.idle = append(all.idle, p)
	}
}
