// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/bench/raw"
)

// This file has the events of a working day that work on a large topic. They watch the nodes' files to see the work's effect.

// closedSegments is the number of segments that a history rolls.
const closedSegments = 3

// history is the content of a partition of 600 MB. Each batch is written twice in a row, so compaction halves every segment, and
// the partition has half its size only when the cleaner has finished the last one. The active segment has one pair of batches.
type history struct {
	pairsPerSegment int
	values          []byte
}

func newHistory(length time.Duration) *history {
	h := &history{pairsPerSegment: scaled(400, length), values: make([]byte, 10e6)}
	rand.Read(h.values)
	return h
}

func (h *history) pairs() int      { return closedSegments*h.pairsPerSegment + 1 }
func (h *history) batches() int    { return 2 * h.pairs() }
func (h *history) batchBytes() int { return len(h.batch(0)) }
func (h *history) bytes() int      { return h.batches() * h.batchBytes() }

// batch returns the batch of a pair. All batches have the same size, and no two pairs share a key.
func (h *history) batch(pair int) []byte {
	first := pair * largeBatchRecords
	key := func(i int) []byte { return fmt.Appendf(nil, "%07d", first+i) }
	value := func(i int) []byte { return h.values[(first+i)*encodedRecordSize%len(h.values):][:encodedRecordSize] }
	return raw.BatchOf(largeBatchRecords, key, value)
}

// createHistory creates an empty topic for the history, with a replica on every node.
func (d *day) createHistory(ctx context.Context) error {
	return d.createHistoryOn(ctx, []int32{1, 2, 3}[:d.session.nodes])
}

// createHistoryOn also encodes the requests, because the probe would feel that work during an event.
func (d *day) createHistoryOn(ctx context.Context, replicas []int32) error {
	configs := map[string]string{"segment.bytes": strconv.Itoa(2 * d.history.pairsPerSegment * d.history.batchBytes())}
	if err := d.createOther(ctx, topic{partitions: 1, replicas: replicas, configs: configs}); err != nil {
		return err
	}

	d.requests = nil
	for pair := range d.history.pairs() {
		d.requests = append(d.requests, raw.Produce(d.other.name, []int32{0}, d.history.batch(pair), -1))
	}
	return nil
}

// writeHistory sends a batch in each interval, or as fast as the cluster accepts them.
func (d *day) writeHistory(ctx context.Context, interval time.Duration) error {
	conn, err := raw.Dial(ctx, d.cluster.bootstrap())
	if err != nil {
		return err
	}
	defer conn.Close()

	start := time.Now()
	request := func(sent int) []byte {
		time.Sleep(time.Until(start.Add(time.Duration(sent) * interval)))
		return d.requests[sent/2]
	}
	if _, err := conn.SendEach(request, 5, func(sent int) bool { return sent < d.history.batches() }); err != nil {
		return err
	}

	d.intact = len(d.other.replicas) == d.session.nodes
	return d.cluster.until(ctx, dayPoll, func() error {
		if got, want := len(d.other.files("*.log")), (closedSegments+1)*len(d.other.replicas); got != want {
			return fmt.Errorf("the replicas have %d segments instead of %d", got, want)
		}
		return nil
	})
}

func (d *day) ensureHistory(ctx context.Context) error {
	if d.intact {
		return nil
	}
	if err := d.createHistory(ctx); err != nil {
		return err
	}
	return d.writeHistory(ctx, 0)
}

func (d *day) roll(ctx context.Context) error {
	producer := steadyProducer{recordsPerSecond: 40_000, recordsPerBatch: largeBatchRecords}
	if d.session.nodes > 1 {
		producer.recordsPerSecond = replicatedProducer.recordsPerSecond
	}
	return d.writeHistory(ctx, producer.interval(1))
}

func (d *day) replay(ctx context.Context) error {
	return readBatches(ctx, d.other, []int32{0}, d.history.batches(), d.history.batchBytes())
}

func (d *day) compact(ctx context.Context) error {
	if err := d.alterHistory(ctx, "cleanup.policy", "compact"); err != nil {
		return err
	}
	return d.awaitShare(ctx, d.other.replicas, compacted)
}

func (d *day) expire(ctx context.Context) error {
	if err := d.alterHistory(ctx, "retention.ms", "1"); err != nil {
		return err
	}
	return d.awaitShare(ctx, d.other.replicas, removed)
}

func (d *day) alterHistory(ctx context.Context, name, value string) error {
	d.intact = false
	responses, err := d.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, d.other.name)
	if err != nil {
		return err
	}
	response, err := responses.On(d.other.name, nil)
	if err != nil {
		return err
	}
	return response.Err
}

func (d *day) fillTwoReplicas(ctx context.Context) error {
	if err := d.createHistoryOn(ctx, []int32{1, 2}); err != nil {
		return err
	}
	return d.writeHistory(ctx, 0)
}

func (d *day) move(ctx context.Context) error {
	target := []int32{1, 3}
	var request kadm.AlterPartitionAssignmentsReq
	request.Assign(d.other.name, 0, target)
	responses, err := d.admin.AlterPartitionAssignments(ctx, request)
	if err != nil {
		return err
	}
	if err := responses.Error(); err != nil {
		return err
	}

	if err := d.awaitShare(ctx, target, whole); err != nil {
		return err
	}
	// The old replica is removed only when the new one is in sync.
	return d.awaitShare(ctx, []int32{2}, removed)
}

// share is a range for the size of a replica, divided by the size of the history.
type share struct{ least, most float64 }

// The ranges allow for the active segment, which is not compacted, and whose end may still be in a server's memory.
var (
	whole     = share{0.94, 1.06}
	compacted = share{0.47, 0.55}
	removed   = share{0, 0}
)

func (s share) check(stored, history int) error {
	if part := float64(stored) / float64(history); part < s.least || part > s.most {
		return fmt.Errorf("its segments have %d of the %d bytes, instead of %g to %g of them", stored, history, s.least, s.most)
	}
	return nil
}

// awaitShare returns when the history has the wanted size on each of the nodes.
func (d *day) awaitShare(ctx context.Context, ids []int32, wanted share) error {
	const limit = 10 * time.Minute // A server that puts its clients first may take long on a slow disk.
	total := d.history.bytes()
	return d.cluster.untilWithin(ctx, limit, dayPoll, func() error {
		// The pattern includes the segments that are being cleaned or deleted, because those mean that the work goes on.
		files := d.other.files("*.log*")
		for _, id := range ids {
			dir := d.cluster.nodes[id-1].data[d.row.disk]
			elsewhere := func(file string) bool { return filepath.Dir(filepath.Dir(file)) != dir }
			stored, err := totalSize(slices.DeleteFunc(slices.Clone(files), elsewhere))
			if err != nil {
				return err
			}
			if err := wanted.check(stored, total); err != nil {
				return fmt.Errorf("node %d: %w", id, err)
			}
		}
		return nil
	})
}

func totalSize(files []string) (int, error) {
	total := 0
	for _, file := range files {
		info, err := os.Stat(file)
		if err != nil {
			return 0, err
		}
		total += int(info.Size())
	}
	return total, nil
}
