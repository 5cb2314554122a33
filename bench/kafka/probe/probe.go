// SPDX-License-Identifier: Apache-2.0

// Package probe is a small application that runs beside other work: a producer with a fixed rate, and a consumer in a group. Both
// follow changes of leaders. The probe keeps the latency of every record, and notices a record that is lost or changed.
package probe

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/internal/precise"
	"gregor/internal/base/wait"
)

const (
	// RecordSize is the size of a record's value.
	RecordSize = 1000
	// patience is how long a record may be under way before it counts as lost.
	patience = 90 * time.Second
	// retryDelay is the default of Kafka's Java clients. With its own defaults, franz-go can take seconds to find a new leader.
	retryDelay = 100 * time.Millisecond
)

// Target is an empty topic, and the rate at which it gets records.
type Target struct {
	Brokers          []string
	Topic            string
	Partitions       int
	RecordsPerSecond int
}

// Probe sends records from Start until Finish or Close. Its last call is Close.
type Probe struct {
	producer, consumer *kgo.Client
	began              time.Time // Record 0 was due then.
	noise              []byte    // The values are parts of it, because a journal would compress repeats.

	stopSending, stopReading context.CancelFunc
	sending, reading         sync.WaitGroup

	mu      sync.Mutex
	ledger  ledger
	failure error // This is the first error of a client.
}

// Start connects the clients, and begins to send.
func Start(ctx context.Context, to Target) (*Probe, error) {
	shared := []kgo.Opt{
		kgo.SeedBrokers(to.Brokers...), kgo.MetadataMinAge(retryDelay), kgo.RetryBackoffFn(func(int) time.Duration { return retryDelay }),
	}
	producer, err := kgo.NewClient(append(shared,
		kgo.DefaultProduceTopic(to.Topic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(1<<20))...)
	if err != nil {
		return nil, err
	}
	consumer, err := kgo.NewClient(append(shared,
		kgo.ConsumerGroup(to.Topic), kgo.ConsumeTopics(to.Topic), kgo.FetchMaxWait(500*time.Millisecond))...)
	if err != nil {
		producer.Close()
		return nil, err
	}

	p := &Probe{producer: producer, consumer: consumer, noise: make([]byte, 10e6)}
	rand.Read(p.noise)
	p.ledger.interval = time.Second / time.Duration(to.RecordsPerSecond)
	p.began = time.Now()

	sending, stopSending := context.WithCancel(ctx)
	reading, stopReading := context.WithCancel(ctx)
	p.stopSending, p.stopReading = stopSending, stopReading
	p.sending.Go(func() { p.send(sending, to.Partitions) })
	p.reading.Go(func() { p.read(reading) })
	return p, nil
}

func (p *Probe) value(number int) []byte {
	return p.noise[number%(len(p.noise)/RecordSize)*RecordSize:][:RecordSize]
}

func (p *Probe) send(ctx context.Context, partitions int) {
	for number := 0; ctx.Err() == nil; number++ {
		precise.SleepUntil(p.began.Add(p.ledger.due(number)))
		p.mu.Lock()
		p.ledger.add()
		p.mu.Unlock()

		key := binary.BigEndian.AppendUint64(nil, uint64(number))
		record := &kgo.Record{Partition: int32(number % partitions), Key: key, Value: p.value(number)}
		// The end of sending must not cancel the records that are under way.
		p.producer.Produce(context.WithoutCancel(ctx), record, func(_ *kgo.Record, err error) {
			at := time.Since(p.began)
			p.mu.Lock()
			defer p.mu.Unlock()
			if err != nil {
				p.fail(fmt.Errorf("produce record %d: %w", number, err))
				return
			}
			p.ledger.acknowledge(number, at)
		})
	}
}

func (p *Probe) read(ctx context.Context) {
	for ctx.Err() == nil {
		fetches := p.consumer.PollFetches(ctx)
		at := time.Since(p.began)

		p.mu.Lock()
		fetches.EachRecord(func(r *kgo.Record) { p.fail(p.receive(r, at)) })
		// The client recovers from other errors, such as a lost session. If it does not, records are missing.
		fetches.EachError(func(_ string, _ int32, err error) {
			if _, truncated := errors.AsType[*kgo.ErrDataLoss](err); truncated {
				p.fail(err)
			}
		})
		p.mu.Unlock()
	}
}

func (p *Probe) receive(r *kgo.Record, at time.Duration) error {
	if len(r.Key) == 8 {
		number := int(binary.BigEndian.Uint64(r.Key))
		if number >= 0 && bytes.Equal(r.Value, p.value(number)) {
			return p.ledger.receive(number, at)
		}
	}
	return fmt.Errorf("the record at offset %d of partition %d differs from what was sent", r.Offset, r.Partition)
}

// fail keeps the first error that is not nil. The caller holds mu.
func (p *Probe) fail(err error) {
	if p.failure == nil {
		p.failure = err
	}
}

// CatchUp returns when all records that are due by now are acknowledged and read.
func (p *Probe) CatchUp(ctx context.Context) error {
	return p.await(ctx, p.ledger.dueBefore(time.Since(p.began)))
}

// Since waits like CatchUp, and returns the latencies of the records that were due from the given time until the call.
func (p *Probe) Since(ctx context.Context, from time.Time) (Latencies, error) {
	now := time.Since(p.began)
	if err := p.await(ctx, p.ledger.dueBefore(now)); err != nil {
		return Latencies{}, err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	return p.ledger.between(from.Sub(p.began), now), nil
}

// Finish ends the sending, and returns the number of records when all of them are acknowledged and read.
func (p *Probe) Finish(ctx context.Context) (int, error) {
	p.stopSending()
	p.sending.Wait()
	sent := p.ledger.sent() // Only the sender changes the number.
	return sent, p.await(ctx, sent)
}

func (p *Probe) await(ctx context.Context, count int) error {
	for deadline := time.Now().Add(patience); ; {
		p.mu.Lock()
		failure, missing := p.failure, p.ledger.checkArrived(count)
		p.mu.Unlock()

		switch {
		case failure != nil || missing == nil:
			return failure
		case time.Now().After(deadline):
			return fmt.Errorf("after %v, %w", patience, missing)
		}
		if err := wait.Sleep(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}

// Close ends both clients.
func (p *Probe) Close() {
	p.stopSending()
	p.stopReading()
	p.producer.Close() // That also releases a sender that waits for room in the buffer.
	p.sending.Wait()
	p.reading.Wait()
	p.consumer.Close()
}
