// SPDX-License-Identifier: Apache-2.0

package produce

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/topics"
	"gregor/internal/protocol/batch"
)

type partition struct {
	Topic string
	Index int32
}

func (p partition) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("topic %q, partition %d: %w", p.Topic, p.Index, err)
}

// Target is a partition to write to. It holds the sequence number, so a Sender must have only one for a partition.
type Target struct {
	partition
	Batches []*Batch // not yet acknowledged, oldest first
	// Acknowledged is called for each batch, concurrently for different targets.
	// The offset is negative if the broker does not tell it.
	Acknowledged func(offset int64, records int)

	leader    int32 // -1 if it is not known
	locatedAt time.Time
	producer  producerID // that sequence belongs to
	sequence  int32
	err       error
}

// NewTarget returns a target without batches.
func NewTarget(topic string, index int32) *Target {
	return &Target{partition: partition{topic, index}, leader: -1}
}

// Err returns why the last attempt failed at the first of the Batches, or nil.
func (t *Target) Err() error { return t.wrap(t.err) }

// accept applies the broker's answer to the first batch.
func (t *Target) accept(result kmsg.ProduceResponseTopicPartition) {
	t.err = kerr.ErrorForCode(result.ErrorCode)
	if t.err != nil && !errors.Is(t.err, kerr.DuplicateSequenceNumber) {
		if !BlamesRecord(t.err) {
			t.leader = -1
		}
		if result.ErrorMessage != nil {
			t.err = fmt.Errorf("%w (%s)", t.err, *result.ErrorMessage)
		}
		return
	}
	b := t.Batches[0]
	t.sequence = batch.AddSequence(t.sequence, int32(b.builder.Count()))
	t.Batches, t.err = slices.Delete(t.Batches, 0, 1), nil
	t.Acknowledged(result.BaseOffset, b.builder.Count())
	b.recycle()
}

// locate finds the leaders of new partitions and of those that failed.
func (s *Sender) locate(ctx context.Context, targets []*Target) error {
	described := map[string]kmsg.MetadataResponseTopic{}
	for _, t := range targets {
		if t.leader >= 0 && (!s.noAcks || time.Since(t.locatedAt) < time.Second) { // without responses, a new leader goes unnoticed
			continue
		}
		if _, ok := described[t.Topic]; !ok {
			topic, err := topics.Describe(ctx, s.client, t.Topic, false)
			if err != nil {
				return err
			}
			described[t.Topic] = topic
		}
		t.setLeader(described[t.Topic])
	}
	return nil
}

// setLeader also sets the error that applies if there is no leader.
func (t *Target) setLeader(topic kmsg.MetadataResponseTopic) {
	t.leader, t.err, t.locatedAt = -1, kerr.UnknownTopicOrPartition, time.Now()
	for _, p := range topic.Partitions {
		if p.Partition == t.Index {
			t.leader, t.err = p.Leader, kerr.LeaderNotAvailable
		}
	}
}
