// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/sim/logmodel"
)

// The checks of this file run while nothing is written.

// earliest is the timestamp with which ListOffsets returns the log start offset.
const earliest = -2

func (w *Workload) listOffset(p *partition, timestamp int64) (int64, error) {
	v := w.viewOf(p)
	asked := kmsg.ListOffsetsRequestTopicPartition{Partition: p.index, CurrentLeaderEpoch: v.epoch, Timestamp: timestamp}
	req := &kmsg.ListOffsetsRequest{Version: 7, ReplicaID: -1}
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.topic.name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{asked}}}
	resp, err := ask[*kmsg.ListOffsetsResponse](w.admin, v.leader, req)
	if err != nil {
		return 0, err
	}
	got := resp.Topics[0].Partitions[0]
	return got.Offset, kerr.ErrorForCode(got.ErrorCode)
}

// drawTime draws the time of a record, or one just after it. Half of the records are the newest up to some offset,
// because a search finds no others.
func drawTime(d dice, l *logmodel.Log) int64 {
	if l.End() == 0 {
		return time.Now().UnixMilli()
	}

	offset := d.Int64N(l.End())
	timestamp := l.At(offset).Time
	if d.oneIn(2) {
		for earlier := l.MaxStart(); earlier < offset; earlier++ {
			timestamp = max(timestamp, l.At(earlier).Time)
		}
	}
	return timestamp + pick[int64](d, 0, 0, 1)
}

// search looks up the times of some records, and some keys.
func (w *Workload) search() {
	for _, p := range w.partitions() {
		w.readHistories(p)
		for range 12 {
			var timestamp int64
			w.locked(func() { timestamp = drawTime(w.dice, p.log()) })

			var found int64
			answered := w.persist(w.admin, "search "+p.String(), func() (err error) {
				found, err = w.listOffset(p, timestamp)
				return err
			})
			if err := w.verify(p, func(l *logmodel.Log) error { return l.CheckSearch(timestamp, found) }); answered && err != nil {
				w.fail(fmt.Errorf("%s: %w", p, err))
			}
		}
	}
}

// compareReplicas reads each replica of a partition whole. Compaction may overtake a read and remove a value with its tombstone,
// so a difference counts only if it lasts.
func (w *Workload) compareReplicas(p *partition) {
	const attempts = 4
	for _, node := range w.viewOf(p).replicas {
		var err error
		for range attempts {
			offsets := w.offsetsOf(p, node)
			err = w.verify(p, func(l *logmodel.Log) error { return l.CheckReplica(offsets) })
			if err == nil {
				break
			}
		}
		if err != nil {
			w.fail(fmt.Errorf("%s on node %d: %w", p, node, err))
		}
	}
}

// offsetsOf reads a replica whole, and returns the offsets of its records.
func (w *Workload) offsetsOf(p *partition, node int32) (offsets []int64) {
	var from int64
	w.persist(w.admin, fmt.Sprintf("read %s on node %d", p, node), func() (err error) {
		offsets, err = w.readReplica(p, node, from)
		w.check()
		if errors.Is(err, kerr.OffsetOutOfRange) { // A former leader may have deleted more than its successor knows.
			w.locked(func() { from = p.log().MaxStart() })
		}
		return err
	})
	return offsets
}

// readReplica returns the offsets of a replica's records, from the leader's log start or a higher offset.
func (w *Workload) readReplica(p *partition, node int32, from int64) (offsets []int64, err error) {
	start, err := w.listOffset(p, earliest)
	if err != nil {
		return nil, err
	}
	start = max(start, from)

	at := &cursor{p: p, asked: kmsg.NewFetchRequestTopicPartition()}
	at.asked.Partition, at.asked.FetchOffset, at.asked.PartitionMaxBytes = p.index, start, 1<<20
	r := &reader{Workload: w, client: w.admin, session: Session{w: w, broker: node}, template: kmsg.NewFetchRequest()}
	r.cursors = []*cursor{at}
	r.template.Version, r.template.MinBytes, r.template.MaxWaitMillis = 12, 1, 200
	var end int64
	w.locked(func() {
		at.asked.CurrentLeaderEpoch, end = p.epoch, p.log().End()
		if p.log().Stable() == end {
			r.template.IsolationLevel = 1
		}
	})

	var stable, highWatermark int64
	for idle := 0; at.asked.FetchOffset < end; {
		n, ok := r.fetch(func(got kmsg.FetchResponseTopicPartition) {
			offsets, err = appendOffsets(offsets, got.RecordBatches), kerr.ErrorForCode(got.ErrorCode)
			stable, highWatermark = got.LastStableOffset, got.HighWatermark
		})
		if n > 0 {
			idle = 0
		}
		idle++
		if err != nil || !ok || idle > 25 {
			return nil, errors.Join(err, fmt.Errorf("the read ends at offset %d (stable %d, high watermark %d), want %d",
				at.asked.FetchOffset, stable, highWatermark, end))
		}
	}
	return offsets, nil
}

// appendOffsets ignores errors, which the check of the fetch reports.
func appendOffsets(offsets []int64, batches []byte) []int64 {
	for len(batches) > 0 {
		v, rest, err := batch.Next(batches)
		if err != nil {
			break
		}
		_ = v.Each(nil, func(r batch.Record) error {
			offsets = append(offsets, v.BaseOffset()+int64(r.OffsetDelta))
			return nil
		})
		batches = rest
	}
	return offsets
}

// awaitUploads requires that tiered partitions reach the store, whatever their history.
func (w *Workload) awaitUploads() {
	simulation, ok := w.cluster.(Simulation)
	for _, p := range w.partitions() {
		if ok && p.topic.settings().Tiered {
			w.persist(w.admin, "upload "+p.String(), func() error { return simulation.Uploaded(w.viewOf(p).leader, p.topic.name, p.index) })
		}
	}
}
