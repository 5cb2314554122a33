// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/client/topics"
)

// maxDeadLetterBytes is generous, because being too large is a common reason to become a dead letter.
const maxDeadLetterBytes = "33554432"

// deadLetters writes to a dead letter queue without waiting. Every commit flushes it first.
// It is safe for concurrent use.
type deadLetters struct {
	attempt  *attempt
	producer *client.Producer
	maxBytes int

	mu      sync.Mutex
	pending sync.WaitGroup // added to and waited for under mu
	failure atomic.Pointer[error]
}

func (a *attempt) openDeadLetters() error {
	if !a.config.Has(deadLetterTopic) || !a.tolerant() {
		return nil
	}
	defer a.waits.begin(waitKafka, "Kafka to describe the dead-letter topic")()
	cc := a.clientConfig(roleProducer, "connector-dlq-producer-"+a.ID())
	cc.properties.Merge(map[string]string{"acks": "all", "max.request.size": maxDeadLetterBytes, "compression.type": "none"})
	p, err := a.newProducer(cc)
	if err != nil {
		return err
	}
	p.newTopic = func(name string) topics.Spec {
		return topics.Spec{
			Name: name, Partitions: 1, Replicas: a.config.Int("errors.deadletterqueue.topic.replication.factor"),
			Settings: map[string]string{"max.message.bytes": maxDeadLetterBytes},
		}
	}
	t, err := p.target(a.stopping, &kgo.Record{Topic: a.config.String(deadLetterTopic)})
	if err != nil {
		return fmt.Errorf("dead-letter topic: %w", err)
	}
	a.deadLetters = &deadLetters{attempt: a, producer: client.NewProducer(p.Client), maxBytes: t.maxBytes}
	return nil
}

// send calls written when Kafka has the dead letter.
func (d *deadLetters) send(r *kgo.Record, written func()) error {
	if size := client.BatchSize(r); size > d.maxBytes {
		d.attempt.log.Warn("a dead-letter record exceeds its topic's max.message.bytes; only its error is kept", "bytes", size, "limit", d.maxBytes)
		r.Key, r.Value = nil, nil
		r.Headers = slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return !isContextHeader(h) })
		addHeader(r, headerOmitted, size)
	}
	d.attempt.stats.add(deadLetterRequests, 1)
	d.mu.Lock()
	d.pending.Add(1)
	d.mu.Unlock()
	d.producer.Produce(context.Background(), r, func(_ *kgo.Record, err error) {
		defer d.pending.Done()
		if err != nil {
			d.attempt.stats.add(deadLetterFailures, 1)
			d.failure.CompareAndSwap(nil, &err)
			return
		}
		written()
	})
	if d.producer.BufferedProduceBytes() > 1<<20 {
		return d.flush()
	}
	return nil
}

// flush waits for all dead letters so far, or for the end of the attempt, which closes the producer. d may be nil.
//
// Differs from Kafka, which logs a dead letter that could not be written and goes on without it.
func (d *deadLetters) flush() error {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pending.Wait()
	if err := d.failure.Load(); err != nil {
		return fmt.Errorf("dead-letter topic: %w", *err)
	}
	return nil
}
