// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/sim/logmodel"
)

// This file has the writes and reads by franz-go, which batches, retries and filters in its own way.

func (x *writer) writeWithLibrary(batches int) {
	client := x.cluster.Client(
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.ProducerBatchMaxBytes(int32(x.maxBatch*3/4)),
		kgo.ProducerBatchCompression(pick(x.dice, kgo.NoCompression(), kgo.SnappyCompression())),
	)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	defer context.AfterFunc(ctx, client.Close)() // An idempotent producer does not give up by itself.

	var records []logmodel.Record
	var sent []*kgo.Record
	for range batches {
		r := x.drawRecord(x.maxBatch / 4)
		records = append(records, r)
		sent = append(sent, &kgo.Record{
			Topic: x.p.topic.name, Partition: x.p.index, Key: r.Key, Value: r.Value, Timestamp: time.UnixMilli(r.Time),
		})
	}
	if err := client.ProduceSync(ctx, sent...).FirstErr(); err != nil {
		x.fail(fmt.Errorf("franz-go cannot write to %s: %w", x.p, err))
		return
	}

	for i, r := range records {
		x.locked(func() { x.p.log().Append(r) })
		x.expectEnd(sent[i].Offset + 1)
	}
}

// consumeWithLibrary reads a topic to its end, while nothing is written.
func (w *Workload) consumeWithLibrary() {
	t, committedOnly := pick(w.dice, w.topics...), w.dice.oneIn(2)
	next, last, from := map[int32]int64{}, map[int32]int64{}, map[int32]kgo.Offset{}
	for _, p := range t.partitions {
		w.persist(w.admin, "find the start of "+p.String(), func() (err error) {
			next[p.index], err = w.listOffset(p, earliest)
			return err
		})
		w.locked(func() {
			w.allowLocked()
			if offset := p.log().LastRequired(committedOnly); offset >= next[p.index] {
				last[p.index], from[p.index] = offset, kgo.NoResetOffset().At(next[p.index])
			}
		})
	}
	if len(last) == 0 {
		return
	}

	isolation := kgo.ReadUncommitted()
	if committedOnly {
		isolation = kgo.ReadCommitted()
	}
	client := w.cluster.Client(
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{t.name: from}), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(isolation), kgo.KeepControlRecords(), kgo.FetchMaxWait(200*time.Millisecond),
		kgo.FetchMaxBytes(int32(w.world.drawLimit(w.dice))), kgo.FetchMaxPartitionBytes(int32(w.world.drawLimit(w.dice))),
	)
	defer client.Close()

	for len(last) > 0 && !w.failed() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		fetches := client.PollFetches(ctx)
		cancel()
		for r := range fetches.RecordsAll() {
			got := logmodel.Consumed{
				Offset: r.Offset, Time: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value, Marker: r.Attrs.IsControl(),
			}
			p := t.partitions[r.Partition]
			if err := w.verify(p, func(l *logmodel.Log) error { return l.CheckConsumed(next[p.index], got, committedOnly) }); err != nil {
				w.fail(fmt.Errorf("franz-go reads %s: %w", p, err))
			}
			next[p.index] = r.Offset + 1
			if r.Offset >= last[p.index] {
				delete(last, p.index)
			}
		}

		fetches.EachError(func(_ string, index int32, err error) {
			overtaken := errors.Is(err, kerr.OffsetOutOfRange) && w.mayBeDeleted(t.partitions[index], next[index])
			if !overtaken {
				w.fail(fmt.Errorf("franz-go reads %s from the offsets %v up to %v: %w", t.name, next, last, err))
			}
			delete(last, index)
			client.PauseFetchPartitions(map[string][]int32{t.name: {index}})
		})
	}
}

func (w *Workload) mayBeDeleted(p *partition, offset int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.allowLocked()
	return offset < p.log().MaxStart()
}
