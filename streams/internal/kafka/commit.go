// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/streams/internal/member"
	"gregor/streams/internal/task"
)

// Positions are by topic and partition.
type Positions map[string]map[int32]task.Position

// Committed makes one attempt to read the committed positions of a task's
// sources, by topic. It fails while a transaction may still change them.
func (c *Client) Committed(ctx context.Context, sources []Partition) (map[string]task.Position, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group, req.RequireStable = c.App, true
	for _, p := range sources {
		req.Topics = append(req.Topics, kmsg.OffsetFetchRequestTopic{Topic: p.Topic, Partitions: []int32{p.Index}})
	}
	resp, err := req.RequestWith(ctx, c.kgo)
	if err != nil {
		return nil, err
	}
	found, err := map[string]task.Position{}, kerr.ErrorForCode(resp.ErrorCode)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, partitionError(t.Topic, p.Partition, p.ErrorCode))
			if p.Offset >= 0 {
				found[t.Topic] = task.Position{Offset: p.Offset, Metadata: *cmp.Or(p.Metadata, new(""))}
			}
		}
	}
	return found, err
}

func partitionError(topic string, index int32, code int16) error {
	return Partition{topic, index}.wrap(kerr.ErrorForCode(code))
}

// Commit waits until all records are acknowledged, and commits the positions.
//
// A commit with a stale epoch is repeated with the current one. That is safe because
// a member keeps a task until it has committed, and changes its ID when it is fenced.
func (p *Producer) Commit(ctx context.Context, positions Positions, view func() member.View) error {
	p.flush(ctx)
	if p.Err() != nil {
		return p.Err()
	}
	inTransaction := p.dirty && p.sender.transactionalID != nil
	err := p.Retry(ctx, "commit offsets", func(ctx context.Context) error {
		if inTransaction {
			return p.commitInTransaction(ctx, positions, view())
		}
		return p.commitOffsets(ctx, positions, view())
	})
	if err == nil && inTransaction {
		err = p.Retry(ctx, "commit the transaction", p.sender.commitTransaction)
	}
	p.dirty = p.dirty && err != nil
	return err
}

func (p *Producer) commitOffsets(ctx context.Context, positions Positions, m member.View) error {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.Generation = p.App, m.ID, m.Epoch
	for topic, partitions := range positions {
		t := kmsg.OffsetCommitRequestTopic{Topic: topic}
		for index, at := range partitions {
			t.Partitions = append(t.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: index, Offset: at.Offset, LeaderEpoch: -1, Metadata: &at.Metadata})
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, p.kgo)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, result := range t.Partitions {
			err = cmp.Or(err, partitionError(t.Topic, result.Partition, result.ErrorCode))
		}
	}
	return err
}

func (p *Producer) commitInTransaction(ctx context.Context, positions Positions, m member.View) (err error) {
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.Group, req.MemberID, req.Generation = *p.sender.transactionalID, p.App, m.ID, m.Epoch
	req.ProducerID, req.ProducerEpoch = p.sender.id.id, p.sender.id.epoch
	if !p.TransactionsV2 {
		add := kmsg.AddOffsetsToTxnRequest{TransactionalID: *p.sender.transactionalID, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch, Group: p.App}
		if added, err := add.RequestWith(ctx, p.kgo); err != nil {
			return err
		} else if added.ErrorCode != 0 {
			return kerr.ErrorForCode(added.ErrorCode)
		}
	}
	for topic, partitions := range positions {
		t := kmsg.TxnOffsetCommitRequestTopic{Topic: topic}
		for index, at := range partitions {
			t.Partitions = append(t.Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{Partition: index, Offset: at.Offset, LeaderEpoch: -1, Metadata: &at.Metadata})
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, p.kgo)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, result := range t.Partitions {
			err = cmp.Or(err, partitionError(t.Topic, result.Partition, result.ErrorCode))
		}
	}
	return err
}
