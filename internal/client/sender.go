// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/wait"
)

// Limits are what a Sender keeps to.
type Limits struct {
	Batch    int           // bytes that a batch is filled up to
	Record   int           // bytes that a batch with one record may have; 0 for what a request holds
	Delivery time.Duration // how long records may wait for their acknowledgement
	// CreateTopics lets a record create its topic, as with a Producer.
	CreateTopics bool
}

// Sender produces records of any size. For Java batch.size is what a batch is
// filled up to, and a larger record gets a batch of its own; franz-go refuses
// that record. So large ones go through a second client, each when all before
// it are acknowledged: order stays, and batches stay below what a topic with a
// small max.message.bytes takes.
type Sender struct {
	usual, large               *kgo.Client
	produceUsual, produceLarge produceFunc
	limits                     Limits
}

// writeMargin is what a request holds besides one batch: ids and names.
const writeMargin = 64 << 10

// NewSender connects with opts.
func NewSender(opts []kgo.Opt, l Limits) (*Sender, error) {
	l.Batch = min(max(l.Batch, batchLeast), batchMost-writeMargin)
	usual, err := kgo.NewClient(slices.Concat(opts, batchLimits(l.Batch))...)
	if err != nil {
		return nil, err
	}
	large, err := kgo.NewClient(slices.Concat(opts, batchLimits(batchMost-writeMargin), []kgo.Opt{kgo.ProducerLinger(0)})...)
	if err != nil {
		usual.Close()
		return nil, err
	}

	s := &Sender{usual: usual, large: large, produceUsual: usual.Produce, produceLarge: large.Produce, limits: l}
	if l.CreateTopics {
		s.produceUsual, s.produceLarge = NewProducer(usual).Produce, NewProducer(large).Produce
	}
	return s, nil
}

func batchLimits(batch int) []kgo.Opt {
	return []kgo.Opt{kgo.ProducerBatchMaxBytes(int32(batch)), kgo.BrokerMaxWriteBytes(int32(max(batch+writeMargin, 100<<20)))}
}

// BatchSize is the most that a batch with r alone takes, as Java estimates it:
// a null has a length of one byte.
func BatchSize(r *kgo.Record) int {
	const head = 61 + 21 // These are the header of the batch, and the largest one of a record.
	text := func(n int) int { return varintSize(n) + n }
	n := head + text(len(r.Key)) + text(len(r.Value)) + varintSize(len(r.Headers))
	for _, h := range r.Headers {
		n += text(len(h.Key)) + text(len(h.Value))
	}
	return n
}

// varintSize is how many bytes a length takes: seven bits each, one for the sign.
func varintSize(n int) int { return (max(bits.Len(uint(n)), 1) + 1 + 6) / 7 }

// Produce is kgo's, for a record of any size.
func (s *Sender) Produce(ctx context.Context, r *kgo.Record, done func(*kgo.Record, error)) {
	size := BatchSize(r)
	if limit := s.limits.Record; limit > 0 && size > limit {
		done(r, TooLarge(size, limit))
		return
	}
	if size <= s.limits.Batch {
		s.produceUsual(ctx, r, done)
		return
	}
	if err := Flush(ctx, s.usual, s.limits.Delivery); err != nil {
		done(r, err)
		return
	}
	s.produceLarge(ctx, r, done)
	// The record's error goes to done, and a timeout is reported again by the final Flush.
	_ = Flush(ctx, s.large, s.limits.Delivery)
}

// Flush waits until every record is acknowledged or has failed.
func (s *Sender) Flush(ctx context.Context) error {
	return errors.Join(Flush(ctx, s.usual, s.limits.Delivery), Flush(ctx, s.large, s.limits.Delivery))
}

// Close drops what is not flushed.
func (s *Sender) Close() {
	s.usual.Close()
	s.large.Close()
}

// Flush waits no longer than records may take: franz-go waits for ever for the
// answer to an idempotent record that a broker may have written.
func Flush(ctx context.Context, cl *kgo.Client, limit time.Duration) error {
	bounded, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := cl.Flush(bounded)
	if err != nil && ctx.Err() == nil {
		return &Error{kerr.RequestTimedOut, fmt.Sprintf("Records that were sent, but not acknowledged within %d ms: %d", limit.Milliseconds(), cl.BufferedProduceRecords())}
	}
	return err
}

// TooLarge is Java's refusal of a record above max.request.size.
func TooLarge(size, limit int) error {
	return &Error{kerr.MessageTooLarge, fmt.Sprintf("The message is %d bytes when serialized which is larger than %d, which is the value of the max.request.size configuration.", size, limit)}
}

// AwaitBroker returns when a broker answers cl, as Java's producer waits for
// metadata before it sends.
func AwaitBroker(ctx context.Context, cl interface{ Ping(context.Context) error }, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	always := func(error) bool { return true }
	return wait.Retry(ctx, every(100*time.Millisecond), always, func() error { return cl.Ping(ctx) })
}

// Ping asks any broker for an answer.
func (s *Sender) Ping(ctx context.Context) error { return s.usual.Ping(ctx) }
