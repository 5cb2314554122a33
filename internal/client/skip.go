// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/bounded"
	"gregor/internal/client/fetch"
	"gregor/internal/protocol/batch"
)

// Skip moves the position in a partition over offsets that hold no record, as
// compaction and retention leave them before end: a consumer is never told of them. The same
// holds for aborted records if the client reads committed ones. It asks
// the partition's leader, and fails when that does not answer.
func (p *Positions) Skip(ctx context.Context, cl *kgo.Client, topic string, partition int32, end int64) error {
	p.mu.Lock()
	at := p.at[topic][partition]
	p.mu.Unlock()
	next, err := nextRecord(ctx, cl, topic, partition, at.Offset, end)
	if errors.Is(err, kerr.OffsetOutOfRange) && p.start.List != nil {
		// The client resets an offset that is out of range, but reports its new position only with the next record.
		var starts kadm.ListedOffsets
		starts, err = p.start.List(ctx, kadm.NewClient(cl), topic)
		if start, found := starts.Lookup(topic, partition); found {
			next, err = min(start.Offset, end), start.Err
		}
	}
	if err != nil || next <= at.Offset {
		return err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if o, held := p.at[topic][partition]; held && o == at {
		p.at[topic][partition], p.changed = kgo.EpochOffset{Epoch: -1, Offset: next}, true
	}
	return nil
}

// nextRecord returns the offset of the first record from at on that the client would get, or an offset before which there is none.
func nextRecord(ctx context.Context, cl *kgo.Client, topic string, partition int32, at, end int64) (int64, error) {
	meta, err := kadm.NewClient(cl).Metadata(ctx, topic)
	if err != nil {
		return at, err
	}
	isolation, _ := cl.OptValue(kgo.FetchIsolationLevel).(int8)
	req := fetch.Request{Partition: partition, Offset: at, MaxBytes: 1 << 20, Committed: isolation == 1}
	got, err := FetchFrom(ctx, cl, meta.Topics[topic], req)
	if err != nil {
		return at, err
	}
	next, err := firstRecord(got.RecordBatches, at, end)
	if err == nil && len(got.AbortedTransactions) > 0 {
		return firstCommitted(got.FetchResponseTopicPartition, next)
	}
	return next, err
}

// firstRecord is the offset of the first record from at on in what a leader
// sent for that offset, the offset behind what it sent when there is none, and
// end when it sent nothing.
func firstRecord(batches []byte, at, end int64) (int64, error) {
	if len(batches) == 0 {
		return end, nil
	}
	found := errors.New("found")
	for len(batches) > 0 {
		v, rest, err := batch.Next(batches)
		if errors.Is(err, batch.ErrIncomplete) {
			break // The response was full.
		}
		if err != nil {
			return at, err
		}
		err = v.Each(nil, func(r batch.Record) error {
			if o := v.BaseOffset() + int64(r.OffsetDelta); o >= at {
				at = o
				return found
			}
			return nil
		})
		if errors.Is(err, found) {
			return at, nil
		}
		if err != nil {
			return at, err
		}
		at = max(at, v.NextOffset())
		batches = rest
	}
	return at, nil
}

// firstCommitted is the offset of the first record from at on that was not
// aborted, or the offset behind what the leader sent.
func firstCommitted(got *kmsg.FetchResponseTopicPartition, at int64) (int64, error) {
	options := kgo.ProcessFetchPartitionOpts{Offset: at, IsolationLevel: kgo.ReadCommitted()}
	records, next, err := bounded.Decode(options, got, bounded.NewFetch(1<<20))
	if len(records) > 0 {
		return records[0].Offset, nil
	}
	return next, err // All records before next were aborted, and the next call goes on from there.
}
