// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/kafka/report"
	"gregor/bench/proc"
	"gregor/bench/raw"
	"gregor/internal/base/wait"
)

// This file has the loads in which a client can end up waiting for work of the disk that is not its own. They run on one node.

// fullSizeFrom is the length of a round from which these loads have the sizes that their rows describe.
const fullSizeFrom = 3 * time.Second

// scaled shrinks a size for a round that is shorter than fullSizeFrom, so that a trial run is quick.
func scaled(size int, d time.Duration) int {
	return max(1, int(float64(size)*min(1, d.Seconds()/fullSizeFrom.Seconds())))
}

// largeBatchRecords is the number of records in the batches that fill a partition.
const largeBatchRecords = 250

// besideProducer sends 100 small records a second to a partition while work runs, and returns their sorted latencies.
func besideProducer(ctx context.Context, to topic, partition int32, work func() error) ([]time.Duration, error) {
	conn, err := raw.Dial(ctx, to.cluster.bootstrap())
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	stop := make(chan struct{})
	var workErr error
	go func() {
		defer close(stop)
		workErr = work()
	}()
	request := raw.Produce(to.name, []int32{partition}, raw.Batch(1, smallRecordSize), -1)
	latencies, err := conn.Pace(request, time.Now(), 10*time.Millisecond, stop)
	<-stop
	if err := errors.Join(err, workErr); err != nil {
		return nil, err
	}
	if len(latencies) == 0 {
		return nil, errors.New("the round was too short for a record")
	}
	slices.Sort(latencies)
	return latencies, nil
}

// fill appends so many large batches to each of the partitions, and returns the number of records.
func fill(ctx context.Context, to topic, partitions []int32, batches int) (int, error) {
	request := raw.Produce(to.name, partitions, raw.Batch(largeBatchRecords, encodedRecordSize), -1)
	_, err := repeat(ctx, to.cluster.bootstrap(), request, func(sent int) bool { return sent < batches })
	return batches * len(partitions) * largeBatchRecords, err
}

// sendOnce appends one small record to each of the partitions.
func sendOnce(ctx context.Context, to topic, partitions ...int32) error {
	request := raw.Produce(to.name, partitions, raw.Batch(1, smallRecordSize), -1)
	_, err := repeat(ctx, to.cluster.bootstrap(), request, func(sent int) bool { return sent == 0 })
	return err
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1e3 }

// newTopicBesideDirtyFile measures what the first records of a topic cost another topic's producer.
func newTopicBesideDirtyFile(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	dirty := filepath.Join(t.session.volumes[t.row.disk][0].Dir, "unwritten")
	defer os.Remove(dirty)
	if err := os.WriteFile(dirty, make([]byte, scaled(300e6, d)), 0o600); err != nil {
		return outcome{}, err
	}

	added := t.topic
	added.name, added.partitions = t.session.newTopicName(), 3
	var firstRecords time.Duration
	start := time.Now()
	latencies, err := besideProducer(ctx, t.topic, 0, func() error {
		time.Sleep(d / 6)
		creation := time.Now()
		if err := added.create(ctx); err != nil {
			return err
		}
		if err := sendOnce(ctx, added, 0, 1, 2); err != nil {
			return err
		}
		firstRecords = time.Since(creation)
		return wait.Sleep(ctx, d/2)
	})
	if err != nil {
		return outcome{}, err
	}

	out := outcome{
		Load:     report.Load{Records: len(latencies), RecordSize: smallRecordSize, Seconds: time.Since(start).Seconds()},
		appended: len(latencies), timesAPart: true,
		figures: []report.Figure{
			{Title: "producer's longest wait, ms", Value: milliseconds(slices.Max(latencies))},
			{Title: "creation and first records, ms", Value: milliseconds(firstRecords)},
		},
	}
	if err := added.requestDeletion(ctx); err != nil {
		return outcome{}, err
	}
	return out, added.awaitRemoval(ctx)
}

// producerBesideFallingLoad measures a small producer's latency while a volume is at its limit, and soon afterwards.
func producerBesideFallingLoad(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	const leftOut = 2 * time.Second
	small := t.topic
	small.name, small.partitions = t.session.newTopicName(), 1
	if err := small.create(ctx); err != nil {
		return outcome{}, err
	}

	var full, lower outcome
	atLimit, err := besideProducer(ctx, small, 0, func() (err error) {
		full, err = producers{size: 1000}.run(ctx, t, d)
		return err
	})
	if err != nil {
		return outcome{}, err
	}
	runLower := sync.OnceValue(func() (err error) {
		lower, err = producers{size: 1000, rate: 40_000}.run(ctx, t, leftOut+d)
		return err
	})
	go runLower() //nolint:errcheck // The next call returns the error.
	time.Sleep(leftOut)
	afterwards, err := besideProducer(ctx, small, 0, runLower)
	if err != nil {
		return outcome{}, err
	}

	out := outcome{Load: full.Load, appended: full.appended + lower.appended, timesAPart: true, figures: []report.Figure{
		{Title: "p99 beside full speed, ms", Value: percentiles(atLimit).P99},
		{Title: "p50 afterwards, ms", Value: percentiles(afterwards).P50},
		{Title: "p99 afterwards, ms", Value: percentiles(afterwards).P99},
	}}
	if err := small.requestDeletion(ctx); err != nil {
		return outcome{}, err
	}
	return out, small.awaitRemoval(ctx)
}

// commitsInFlight measures the rate of a connection's offset commits, and checks that the last one counts.
func commitsInFlight(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	const inFlight = 200
	group, addr := t.topic.name, t.cluster.bootstrap()
	conn, err := raw.Dial(ctx, addr)
	if err != nil {
		return outcome{}, err
	}
	defer conn.Close()
	err = t.cluster.until(ctx, 20*time.Millisecond, func() error {
		// The first search for a coordinator creates its topic.
		if err := conn.Ask(&kmsg.FindCoordinatorRequest{CoordinatorKey: group}, new(kmsg.FindCoordinatorResponse)); err != nil {
			return err
		}
		_, err := conn.Commit(group, t.topic.name, 1, func(sent int) bool { return sent == 0 })
		return err
	})
	if err != nil {
		return outcome{}, err
	}

	start := time.Now()
	latencies, err := conn.Commit(group, t.topic.name, inFlight, func(sent int) bool { return sent == 0 || time.Since(start) < d })
	if err != nil {
		return outcome{}, err
	}
	load := report.Load{Records: len(latencies), Seconds: time.Since(start).Seconds(), Latency: percentiles(latencies)}
	figures := []report.Figure{{Title: "commits/s", Value: float64(load.Records) / load.Seconds}}
	return outcome{Load: load, figures: figures, timesAPart: true}, checkCommitted(conn, group, t.topic.name, load.Records)
}

func checkCommitted(conn *raw.Conn, group, topic string, want int) error {
	topics := []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{0}}}
	request := kmsg.OffsetFetchRequest{Version: 5, Group: group, Topics: topics}
	var response kmsg.OffsetFetchResponse
	if err := conn.Ask(&request, &response); err != nil {
		return err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 || response.Topics[0].Partitions[0].Offset != int64(want) {
		return fmt.Errorf("after the commit of offset %d, the group has %+v", want, response)
	}
	return nil
}

// uncachedPartitions is the number of partitions with old records. The producer has the next one.
const uncachedPartitions = 12

// producerBesideUncachedReads compares a producer's latency with and without consumers that read from the disk.
func producerBesideUncachedReads(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	const consumers = 6
	batches := scaled(120, t.length)
	out := outcome{timesAPart: true}
	if t.records == 0 {
		var err error
		out.appended, err = fill(ctx, t.topic, partitionsUpTo(uncachedPartitions), batches)
		if err != nil {
			return outcome{}, err
		}
	}
	syscall.Sync()
	evictFiles(t.topic.files("*.log"), 0)

	alone, err := besideProducer(ctx, t.topic, uncachedPartitions, func() error { return wait.Sleep(ctx, max(d/3, 50*time.Millisecond)) })
	if err != nil {
		return outcome{}, err
	}
	var reading time.Duration
	batchBytes := len(raw.Batch(largeBatchRecords, encodedRecordSize))
	beside, err := besideProducer(ctx, t.topic, uncachedPartitions, func() error {
		start := time.Now()
		defer func() { reading = time.Since(start) }()
		return wait.InParallel(consumers, consumers, func(i int) error {
			return readBatches(ctx, t.topic, []int32{int32(i), int32(i + consumers)}, batches, batchBytes)
		})
	})
	if err != nil {
		return outcome{}, err
	}

	out.appended += len(alone) + len(beside)
	records := uncachedPartitions * batches * largeBatchRecords
	out.Load = report.Load{Records: records, RecordSize: encodedRecordSize, Seconds: reading.Seconds()}
	out.figures = []report.Figure{
		{Title: "producer's p50 alone, ms", Value: percentiles(alone).P50},
		{Title: "p50 beside the consumers, ms", Value: percentiles(beside).P50},
		{Title: "consumers' MB/s", Value: float64(out.Records) * encodedRecordSize / 1e6 / out.Seconds},
	}
	return out, nil
}

func partitionsUpTo(n int) []int32 {
	partitions := make([]int32, n)
	for i := range partitions {
		partitions[i] = int32(i)
	}
	return partitions
}

// readBatches fetches so many large batches of one size from each of the partitions, with the sizes of Kafka's consumer.
func readBatches(ctx context.Context, from topic, partitions []int32, batches, batchBytes int) error {
	conn, err := raw.Dial(ctx, from.cluster.bootstrap())
	if err != nil {
		return err
	}
	defer conn.Close()

	read := map[int32]int{}
	for {
		asked := kmsg.FetchRequestTopic{Topic: from.name}
		for _, p := range partitions {
			if read[p] < batches {
				asked.Partitions = append(asked.Partitions, kmsg.FetchRequestTopicPartition{
					Partition: p, FetchOffset: int64(read[p] * largeBatchRecords), PartitionMaxBytes: 1 << 20,
				})
			}
		}
		if len(asked.Partitions) == 0 {
			return nil
		}

		request := kmsg.FetchRequest{
			Version: 4, ReplicaID: -1, MaxWaitMillis: 500, MinBytes: 1, MaxBytes: 50 << 20, Topics: []kmsg.FetchRequestTopic{asked},
		}
		var response kmsg.FetchResponse
		if err := conn.Ask(&request, &response); err != nil {
			return err
		}
		for _, answered := range response.Topics {
			for _, p := range answered.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return fmt.Errorf("fetch partition %d: %w", p.Partition, err)
				}
				read[p.Partition] += len(p.RecordBatches) / batchBytes
			}
		}
	}
}

// wideRequests is a load whose requests go round all partitions. Its batches differ, because a journal would compress repeats.
type wideRequests struct{ documents bool }

func (w wideRequests) run(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	const partitionsPerRequest, recordsPerBatch, inFlight = 60, 15, 5
	values := w.values(t.topic.partitions * recordsPerBatch)
	batch := func(p int32) []byte { return raw.BatchOfValues(values[p*recordsPerBatch:][:recordsPerBatch]) }
	var requests [][]byte
	for partitions := range slices.Chunk(partitionsUpTo(t.topic.partitions), partitionsPerRequest) {
		requests = append(requests, raw.ProduceEach(t.topic.name, partitions, batch, -1))
	}
	conn, err := raw.Dial(ctx, t.cluster.bootstrap())
	if err != nil {
		return outcome{}, err
	}
	defer conn.Close()

	passes := scaled(30, d)
	start := time.Now()
	latencies, err := conn.SendEach(
		func(sent int) []byte { return requests[sent%len(requests)] }, inFlight, func(sent int) bool { return sent < passes*len(requests) })
	if err != nil {
		return outcome{}, err
	}
	load := report.Load{
		Records: passes * len(values), RecordSize: encodedRecordSize, Seconds: time.Since(start).Seconds(), Latency: percentiles(latencies),
	}
	return outcome{Load: load, appended: load.Records}, nil
}

func (w wideRequests) values(count int) (values [][]byte) {
	if w.documents {
		for _, text := range documents(count, encodedRecordSize) {
			values = append(values, []byte(text))
		}
		return values
	}
	random := make([]byte, count*encodedRecordSize)
	rand.Read(random)
	return slices.Collect(slices.Chunk(random, encodedRecordSize))
}

// startAfterKill measures how much a node reads, and how long it takes, until it accepts records again.
func startAfterKill(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	records, err := fill(ctx, t.topic, []int32{0}, scaled(2400, d))
	if err != nil {
		return outcome{}, err
	}
	if err := wait.Sleep(ctx, 8*min(d, fullSizeFrom)); err != nil {
		return outcome{}, err
	}
	n := t.cluster.nodes[0]
	if err := t.cluster.kill(n); err != nil {
		return outcome{}, err
	}
	if err := evictFolder(n.data[t.row.disk]); err != nil {
		return outcome{}, err
	}

	start := time.Now()
	if err := n.start(); err != nil {
		return outcome{}, err
	}
	if err := t.cluster.until(ctx, 5*time.Millisecond, func() error { return sendOnce(ctx, t.topic, 0) }); err != nil {
		return outcome{}, err
	}
	elapsed := time.Since(start)
	read, err := proc.BytesRead(n.server.Pid())
	return outcome{
		Load:     report.Load{Records: records, RecordSize: encodedRecordSize, Seconds: elapsed.Seconds()},
		appended: records + 1, timesAPart: true,
		figures: []report.Figure{{Title: "MB read", Value: read / 1e6}, {Title: "first acknowledgement, ms", Value: milliseconds(elapsed)}},
	}, err
}

// evictFolder drops all files below a folder from the page cache.
func evictFolder(folder string) error {
	syscall.Sync()
	return filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			evictFiles([]string{path}, 0)
		}
		return err
	})
}
