// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// content describes a topic with a backlog. The zero value is one partition with 8 MB, in records of 4 KB and batches of 16 KB.
type content struct {
	records, size, batchBytes int
	partitions                int
	idle                      int  // So many of the partitions get no records.
	smallSegments             bool // Segments have 1 MiB.
	halfAborted               bool // Every second transaction of 50 records is aborted.
	compacted                 bool // Compaction has left every 25th record, in small segments.
	tiered                    bool // At least three quarters of the records are only in the remote store.
}

// tunedTopic is a topic that the benchmark itself writes, and so knows the records of.
type tunedTopic struct {
	topic
	readable readable
	ends     map[int32]int64 // It has the next offset of each partition.
	written  int             // This is the number of the next record.
}

// newTopic creates a topic. Its configs have the form NAME=VALUE. Without replicas, node 1 leads a topic that has one partition.
func (r *tunedRun) newTopic(ctx context.Context, partitions int, replicas []int32, configs ...string) (*tunedTopic, error) {
	t := &tunedTopic{readable: readable{}, ends: map[int32]int64{}, topic: topic{
		cluster: r.on, name: r.session.newTopicName(), partitions: max(partitions, 1), disk: localDisk, replicas: replicas,
		configs: map[string]string{"max.message.bytes": strconv.Itoa(8 * mib)},
	}}
	if len(replicas) == 0 && t.partitions == 1 {
		t.replicas = []int32{1, 2, 3}[:len(r.on.nodes)]
	}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		t.configs[name] = value
	}
	return t, t.create(ctx)
}

// connect returns the benchmark's own client, which is closed with the run.
func (r *tunedRun) connect(options ...kgo.Opt) (*kgo.Client, error) {
	common := []kgo.Opt{kgo.SeedBrokers(r.on.bootstrap()), kgo.MetadataMinAge(50 * time.Millisecond), kgo.DisableClientMetrics()}
	client, err := kgo.NewClient(append(common, options...)...)
	if err != nil {
		return nil, err
	}
	r.cleanups = append(r.cleanups, client.Close)
	return client, nil
}

// topicWriter appends numbered records, and notes those that become readable. It computes their offsets instead of trusting the broker.
type topicWriter struct {
	*tunedTopic
	client *kgo.Client
	busy   int                     // The records go to so many partitions in turn.
	key    func(number int) []byte // It may be nil.
	open   readable                // It has the records of the open transaction, and is nil without one.
}

func (r *tunedRun) newWriter(t *tunedTopic, options ...kgo.Opt) (*topicWriter, error) {
	client, err := r.connect(append([]kgo.Opt{
		kgo.DefaultProduceTopic(t.name), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing(),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
	}, options...)...)
	return &topicWriter{tunedTopic: t, client: client, busy: t.partitions}, err
}

// send returns when the records are acknowledged.
func (w *topicWriter) send(ctx context.Context, count, size int) error {
	noted := w.readable
	if w.open != nil {
		noted = w.open
	}

	var sent kgo.FirstErrPromise
	for range count {
		record := &kgo.Record{Partition: int32(w.written % w.busy), Value: numberedValue(w.written, size)}
		if w.key != nil {
			record.Key = w.key(w.written)
		}
		noted[record.Partition] = append(noted[record.Partition], describeRecord(record.Partition, w.ends[record.Partition], record.Value))
		w.ends[record.Partition]++
		w.written++
		w.client.Produce(ctx, record, sent.Promise())
	}
	if err := w.client.Flush(ctx); err != nil {
		return err
	}
	return sent.Err()
}

// sendOpen begins a transaction, sends its records, and leaves it open.
func (w *topicWriter) sendOpen(ctx context.Context, count, size int) error {
	if err := w.client.BeginTransaction(); err != nil {
		return err
	}
	w.open = readable{}
	return w.send(ctx, count, size)
}

func (w *topicWriter) endTransaction(ctx context.Context, how kgo.TransactionEndTry) error {
	for partition, records := range w.open {
		w.ends[partition]++ // The marker has an offset, too.
		if how == kgo.TryCommit {
			w.readable[partition] = append(w.readable[partition], records...)
		}
	}
	w.open = nil
	return w.client.EndTransaction(ctx, how)
}

// filledTopic returns a topic with that content, which no case may change.
func (r *tunedRun) filledTopic(ctx context.Context, c content) (*tunedTopic, error) {
	key := filledKey{r.on, c}
	if t := r.session.filled[key]; t != nil {
		return t, nil
	}

	var configs []string
	if c.smallSegments || c.compacted || c.tiered {
		configs = append(configs, "segment.bytes="+strconv.Itoa(mib))
	}
	if c.tiered {
		configs = append(configs, "remote.storage.enable=true", "local.retention.bytes=1")
	}
	t, err := r.newTopic(ctx, c.partitions, nil, configs...)
	if err != nil {
		return nil, err
	}
	if err := r.fill(ctx, t, c); err != nil {
		return nil, fmt.Errorf("filling the topic: %w", err)
	}
	r.session.filled[key] = t
	return t, nil
}

func (r *tunedRun) fill(ctx context.Context, t *tunedTopic, c content) error {
	records, size := cmp.Or(c.records, 2000), cmp.Or(c.size, 4000)
	options := []kgo.Opt{kgo.ProducerBatchMaxBytes(int32(cmp.Or(c.batchBytes, 16*kib)))}
	if c.halfAborted {
		options = append(options, kgo.TransactionalID(t.name))
	}
	w, err := r.newWriter(t, options...)
	if err != nil {
		return err
	}
	w.busy -= c.idle

	switch {
	case c.compacted:
		return r.fillAndCompact(ctx, w, records, size)
	case c.halfAborted:
		err = w.sendHalfAborted(ctx, records, size)
	default:
		err = w.send(ctx, records, size)
	}
	if err != nil || !c.tiered {
		return err
	}
	return w.awaitTiering(ctx)
}

func (w *topicWriter) sendHalfAborted(ctx context.Context, records, size int) error {
	const perTransaction = 50
	for i := range records / perTransaction {
		if err := w.sendOpen(ctx, perTransaction, size); err != nil {
			return err
		}
		if err := w.endTransaction(ctx, i%2 == 1); err != nil {
			return err
		}
	}
	return nil
}

func (w *topicWriter) awaitTiering(ctx context.Context) error {
	return w.cluster.until(ctx, 100*time.Millisecond, func() error {
		starts, err := kadm.NewClient(w.client).ListLocalLogStartOffsets(ctx, w.name)
		if err != nil {
			return err
		}
		for partition, end := range w.ends {
			if start, _ := starts.Lookup(w.name, partition); start.Offset < end*3/4 {
				return fmt.Errorf("the local log of partition %d still starts at %d of %d", partition, start.Offset, end)
			}
		}
		return nil
	})
}

// fillAndCompact turns compaction on after the last record, so that one pass cleans all segments and merges none.
func (r *tunedRun) fillAndCompact(ctx context.Context, w *topicWriter, records, size int) error {
	survives := func(number int) bool { return number%25 == 24 }
	w.key = func(number int) []byte { return []byte(strconv.Itoa(number / 25)) }
	if err := w.send(ctx, records, size); err != nil {
		return err
	}
	w.readable[0] = slices.DeleteFunc(w.readable[0], func(record tunedRecord) bool { return !survives(record.Number) })

	// The active segment is not cleaned. This record is too large to share a segment with the others.
	large, err := r.newWriter(w.tunedTopic, kgo.ProducerBatchMaxBytes(2*mib))
	if err != nil {
		return err
	}
	large.key = w.key
	if err := large.send(ctx, 1, mib-kib); err != nil {
		return err
	}

	compaction := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}
	altered, err := kadm.NewClient(w.client).AlterTopicConfigs(ctx, compaction, w.name)
	if err != nil {
		return err
	}
	if err := altered[0].Err; err != nil {
		return err
	}
	return w.cluster.until(ctx, 300*time.Millisecond, func() error {
		stored, err := r.readAll(ctx, w.topic, 1)
		if err == nil && len(stored) > w.readable.count() {
			return errors.New("the topic is not compacted")
		}
		return err
	})
}

// readAll waits until a topic has at least so many offsets, and then returns all its committed records.
func (r *tunedRun) readAll(ctx context.Context, t topic, offsets int) ([]tunedRecord, error) {
	client, err := r.connect(kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(50*time.Millisecond))
	if err != nil {
		return nil, err
	}

	var unread map[int32]int64 // It has the ends of the partitions that are not read to their end.
	err = t.cluster.until(ctx, 20*time.Millisecond, func() error {
		ends, err := kadm.NewClient(client).ListEndOffsets(ctx, t.name)
		if err != nil {
			return err
		}
		unread = map[int32]int64{}
		total := 0
		for partition, end := range ends[t.name] {
			if end.Offset > 0 {
				unread[partition] = end.Offset
				total += int(end.Offset)
			}
		}
		if total < offsets {
			return fmt.Errorf("the topic has %d offsets, want %d", total, offsets)
		}
		return ends.Error()
	})
	if err != nil {
		return nil, err
	}

	client.AddConsumeTopics(t.name)
	defer client.PurgeTopicsFromConsuming(t.name)
	var stored []tunedRecord
	for len(unread) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("reading the topic: %w", err)
		}
		for record := range fetches.RecordsAll() {
			if !record.Attrs.IsControl() {
				stored = append(stored, describeRecord(record.Partition, record.Offset, record.Value))
			}
			if record.Offset+1 >= unread[record.Partition] {
				delete(unread, record.Partition)
			}
		}
	}
	return stored, nil
}
