// SPDX-License-Identifier: Apache-2.0

// Package bykey reads the records of one key, and appends to a key on a condition. The public package keys, the gateway and
// gregor produce are built on it.
//
// topic.go finds leaders and the topic's setting, cursor.go merges the partitions that read.go searches, and append.go decides
// what is known about the outcome of an append.
package bykey

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/client/fetch"
	"gregor/internal/protocol/expect"
)

var backoff = wait.Backoff{First: 10 * time.Millisecond, Longest: 250 * time.Millisecond}

// unknownTopicWait is how long a topic may be missing at first, because a broker can hear of a new topic later than the client.
const unknownTopicWait = time.Second

// Topic is safe for concurrent use. All its requests name the id that the topic had at Open, because offsets and the setting mean
// nothing in another topic of the same name. After such a change, the methods return fetch.ErrRecreated.
type Topic struct {
	name       string
	id         [16]byte
	timeout    time.Duration
	cluster    kmsg.Requestor
	broker     func(id int32) kmsg.Requestor
	compressor kgo.Compressor // It is nil without compression.

	metadata atomic.Pointer[kmsg.MetadataResponse] // It is nil after a failure.
	// fixedPartitions is nil until a leader has told the setting, and 0 unless the topic is conditional. Neither changes later.
	fixedPartitions atomic.Pointer[int32]
	producers       producers
}

// Open finds a topic. The timeout limits each append and each step of a read, with their retries. Appends need a client with acks=all.
func Open(ctx context.Context, cl *kgo.Client, name string, timeout time.Duration) (*Topic, error) {
	t := &Topic{name: name, timeout: timeout, cluster: cl, broker: func(id int32) kmsg.Requestor { return cl.Broker(int(id)) }}
	t.compressor, _ = cl.OptValue(kgo.WithCompressor).(kgo.Compressor)

	metadata, err := t.currentMetadata(ctx)
	if err != nil {
		return nil, err
	}
	t.id = metadata.Topics[0].TopicID
	return t, nil
}

// ID returns the topic's id.
func (t *Topic) ID() [16]byte { return t.id }

// CheckID returns fetch.ErrRecreated if the name now belongs to another topic.
func (t *Topic) CheckID(ctx context.Context) error {
	_, err := t.currentMetadata(ctx)
	return err
}

// Conditional tells whether the topic has gregor.keys=conditional. It asks the leader of the key's partition, so that other
// partitions may be unavailable. The answer does not depend on the key.
func (t *Topic) Conditional(ctx context.Context, key []byte) (bool, error) {
	_, conditional, err := t.home(ctx, key)
	return conditional, err
}

// home returns the only partition that can have a key, if the topic is conditional.
func (t *Topic) home(ctx context.Context, key []byte) (partition int32, conditional bool, _ error) {
	if t.fixedPartitions.Load() == nil {
		if err := t.learnSetting(ctx, key); err != nil {
			return 0, false, err
		}
	}
	if count := *t.fixedPartitions.Load(); count > 0 {
		return expect.Partition(key, count), true, nil
	}
	return 0, false, nil
}

func (t *Topic) learnSetting(ctx context.Context, key []byte) error {
	metadata, err := t.currentMetadata(ctx)
	if err != nil {
		return err
	}
	count := int32(len(metadata.Topics[0].Partitions))

	resp, err := t.fetch(ctx, fetch.ProbeKeys(expect.Partition(key, count)))
	if err != nil && !errors.Is(err, kerr.OffsetOutOfRange) {
		return err
	}
	if resp.Page == nil || !resp.Page.Conditional {
		count = 0
	}
	t.fixedPartitions.Store(&count)
	return nil
}

// retry repeats an attempt with new metadata until the attempt succeeds, fails for good, or the time is over.
func (t *Topic) retry(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()

	began := time.Now()
	retriable := func(err error) bool {
		missing := errors.Is(err, errNoTopic) && time.Since(began) > unknownTopicWait
		return !missing && (kerr.IsRetriable(err) || errors.Is(err, errProducerReplaced))
	}
	err := wait.Retry(ctx, backoff, retriable, func() error {
		err := attempt(ctx)
		if kerr.IsRetriable(err) || ctx.Err() != nil {
			t.metadata.Store(nil)
		}
		return err
	})
	if retriable(err) && ctx.Err() != nil {
		return fmt.Errorf("%w; the last error was: %w", ctx.Err(), err)
	}
	return err
}

var errNoTopic = fmt.Errorf("there is no such topic: %w", kerr.UnknownTopicOrPartition)

func (t *Topic) currentMetadata(ctx context.Context) (metadata *kmsg.MetadataResponse, _ error) {
	err := t.retry(ctx, func(ctx context.Context) (err error) {
		metadata, err = t.describe(ctx)
		return err
	})
	return metadata, err
}

func (t *Topic) describe(ctx context.Context) (*kmsg.MetadataResponse, error) {
	metadata, err := fetch.Describe(ctx, t.cluster, t.name)
	opened := t.id != [16]byte{}
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return nil, errNoTopic
	case err != nil && opened:
		return nil, fetch.MarkConnectionError(err)
	case err != nil:
		return nil, err // A wrong address or certificate is reported without further attempts.
	case opened && metadata.Topics[0].TopicID != t.id:
		return nil, fetch.ErrRecreated
	case len(metadata.Topics[0].Partitions) == 0:
		return nil, kerr.LeaderNotAvailable
	}
	t.metadata.Store(metadata)
	return metadata, nil
}

func (t *Topic) leader(ctx context.Context, partition int32) (_ fetch.Leader, err error) {
	metadata := t.metadata.Load()
	if metadata == nil {
		if metadata, err = t.describe(ctx); err != nil {
			return fetch.Leader{}, err
		}
	}
	return fetch.LeaderOf(metadata, partition)
}

func (t *Topic) fetch(ctx context.Context, req fetch.Request) (resp fetch.Response, _ error) {
	err := t.retry(ctx, func(ctx context.Context) error {
		leader, err := t.leader(ctx, req.Partition)
		if err != nil {
			return err
		}
		resp, err = req.Send(ctx, leader, t.broker(leader.ID))
		return fetch.MarkConnectionError(err)
	})
	return resp, err
}

// The timestamps of ListOffsets that stand for the ends of a log.
const latest, earliest = -1, -2

func (t *Topic) listOffset(ctx context.Context, partition int32, timestamp int64) (offset int64, _ error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = 1
	req.Topics = []kmsg.ListOffsetsRequestTopic{{
		Topic:      t.name,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, CurrentLeaderEpoch: -1, Timestamp: timestamp}},
	}}

	err := t.retry(ctx, func(ctx context.Context) error {
		resp, err := req.RequestWith(ctx, t.cluster)
		if err != nil {
			return fetch.MarkConnectionError(err)
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return fetch.ErrIncomplete
		}
		offset = resp.Topics[0].Partitions[0].Offset
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
	return offset, err
}
