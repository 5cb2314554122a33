// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/wait"
	"gregor/internal/client/bounded"
	"gregor/internal/client/topics"
)

// Topic is the Log of a distributed worker. A consumer follows the topic, and ReadToEnd fetches what that
// has not seen yet; whichever gets a record first passes it on.
type Topic struct {
	name    string
	options []kgo.Opt
	client  *kgo.Client
	apply   func([]Record)

	mu   sync.Mutex
	next map[int32]int64
}

// NewTopic returns a log that has read nothing yet. Close it after use.
func NewTopic(name string, options []kgo.Opt, apply func([]Record)) (*Topic, error) {
	options = slices.Concat(options, []kgo.Opt{kgo.ProducerLinger(0), kgo.RecordDeliveryTimeout(30 * time.Second)})
	client, err := bounded.NewClient(options...)
	return &Topic{name: name, options: slices.Clip(options), client: client, apply: apply, next: map[int32]int64{}}, err
}

// Close releases the connections.
func (t *Topic) Close() { t.client.Close() }

// Append implements Log.
func (t *Topic) Append(ctx context.Context, records ...Record) error {
	if len(records) == 0 {
		return nil
	}
	if err := t.produce(ctx, t.client, records); err != nil {
		return err
	}
	return t.ReadToEnd(ctx)
}

func (t *Topic) produce(ctx context.Context, client *kgo.Client, records []Record) error {
	batch := make([]*kgo.Record, len(records))
	for i, r := range records {
		batch[i] = &kgo.Record{Topic: t.name, Key: []byte(r.Key), Value: r.Value}
	}
	if err := topics.Produce(ctx, client, batch); err != nil {
		return fmt.Errorf("writing to topic %s: %w", t.name, err)
	}
	return nil
}

// ReadToEnd implements Log.
func (t *Topic) ReadToEnd(ctx context.Context) error {
	next := t.positions()
	err := topics.Scan(ctx, t.client, t.name, next, func(records []*kgo.Record) error {
		t.deliver(records)
		return nil
	})
	if err != nil {
		return fmt.Errorf("reading topic %s: %w", t.name, err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for p, offset := range next {
		t.next[p] = max(t.next[p], offset)
	}
	return nil
}

func (t *Topic) positions() map[int32]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.next)
}

func (t *Topic) deliver(records []*kgo.Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var unseen []Record
	for _, r := range records {
		if r.Offset >= t.next[r.Partition] {
			unseen = append(unseen, Record{string(r.Key), r.Value, r.Offset})
			t.next[r.Partition] = r.Offset + 1
		}
	}
	if len(unseen) > 0 {
		t.apply(unseen)
	}
}

// Follow reads new records until ctx ends. ReadToEnd must have succeeded before.
func (t *Topic) Follow(ctx context.Context, log *slog.Logger) {
	from := map[int32]kgo.Offset{}
	for p, offset := range t.positions() {
		from[p] = kgo.NewOffset().At(offset)
	}
	consumer, err := bounded.NewClient(append(t.options, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.DisableFetchSessions(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{t.name: from}))...)
	if err != nil {
		log.Error("cannot follow a topic", "topic", t.name, "error", err)
		return
	}
	defer consumer.Close()
	for ctx.Err() == nil {
		fetches := bounded.Poll(ctx, consumer, 0)
		t.deliver(fetches.Records())
		if err := fetches.Err(); err != nil && wait.Sleep(ctx, time.Second) == nil {
			log.Warn("cannot read a topic; trying again", "topic", t.name, "error", err)
		}
	}
}

// ExclusiveWriter is a Log whose writes fail once another has claimed its transactional id (KIP-618). Calls of
// Append must not overlap.
type ExclusiveWriter struct {
	*Topic
	producer *kgo.Client
	closed   atomic.Bool
}

// Claim fences the previous writer with this transactional id.
func (t *Topic) Claim(ctx context.Context, id string) (*ExclusiveWriter, error) {
	// Readers wait for the open transaction of a dead leader, so the timeout is short.
	producer, err := bounded.NewClient(append(t.options, kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Second))...)
	if err != nil {
		return nil, err
	}
	if _, _, err := producer.ProducerID(ctx); err != nil {
		producer.Close()
		return nil, fmt.Errorf("claiming transactional id %s: %w", id, err)
	}
	return &ExclusiveWriter{Topic: t, producer: producer}, nil
}

// Append implements Log. A failed write closes the writer, which otherwise could fence its successor.
func (w *ExclusiveWriter) Append(ctx context.Context, records ...Record) error {
	if w.Closed() {
		return kgo.ErrClientClosed
	}
	err := w.producer.BeginTransaction()
	if err == nil {
		err = w.produce(ctx, w.producer, records)
	}
	if err == nil {
		err = w.producer.EndTransaction(ctx, kgo.TryCommit)
	}
	if err != nil {
		w.Close()
		return err
	}
	return w.ReadToEnd(ctx)
}

// Close ends the writer, but not its Topic.
func (w *ExclusiveWriter) Close() {
	if !w.closed.Swap(true) {
		w.producer.Close()
	}
}

// Closed reports whether the writer has failed or was closed.
func (w *ExclusiveWriter) Closed() bool { return w.closed.Load() }
