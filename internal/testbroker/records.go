// SPDX-License-Identifier: Apache-2.0

package testbroker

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
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/topics"
)

// ByKey is the partition of a record that goes to the hash of its key, as with Java's client, or to partition 0 without a key.
const ByKey = -1

// Bounds of franz-go for the size of a batch.
const (
	minBatchBytes = 512
	maxBatchBytes = 96 << 20
)

// Produce writes records to a topic in their order, and sets their partitions and offsets. The broker creates a missing topic.
func (c *Cluster) Produce(ctx context.Context, topic string, records []*kgo.Record) error {
	began := time.Now()
	var partitions, batchBytes int
	err := c.until(ctx, "topic "+topic, func(ctx context.Context, cl *helperClient) error {
		t, err := c.ensureTopic(ctx, cl, topic)
		if err != nil {
			return err
		}
		partitions = len(t.Partitions)
		if batchBytes, err = strconv.Atoi(topics.Setting(ctx, cl.Client, topic, "max.message.bytes")); err != nil {
			return saw("its settings are not known yet")
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := address(records, topic, partitions); err != nil {
		return err
	}

	producer, err := c.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(len(records)+1),
		kgo.ProducerBatchMaxBytes(int32(min(max(batchBytes, minBatchBytes), maxBatchBytes))))
	if err != nil {
		return err
	}
	defer producer.Close()

	err = topics.Produce(ctx, producer.Client, records)
	if err != nil && ctx.Err() != nil {
		return c.timeout("the acknowledgement of records for "+topic, began, errors.New("they may or may not have been written"))
	}
	return refused("write to topic "+topic, err)
}

// address sets the topic and the partition of each record.
func address(records []*kgo.Record, topic string, partitions int) error {
	byKey := kgo.StickyKeyPartitioner(nil).ForTopic(topic)
	for _, r := range records {
		r.Topic = topic
		switch {
		case r.Partition == ByKey && r.Key == nil:
			r.Partition = 0
		case r.Partition == ByKey:
			r.Partition = int32(byKey.Partition(r, partitions))
		case r.Partition < 0 || int(r.Partition) >= partitions:
			return noSuchPartition(topic, r.Partition, partitions)
		}
	}
	return nil
}

// reading collects the committed records of a topic over several attempts.
type reading struct {
	topic   string
	topicID [16]byte
	next    map[int32]int64 // by partition
	records []*kgo.Record
	held    []string // the partitions with an open transaction, at the last attempt
}

// advance reads on to the topic's end, or to the first open transaction of each partition.
func (r *reading) advance(ctx context.Context, cl *helperClient, topicID [16]byte) (err error) {
	if r.next == nil || topicID != r.topicID {
		*r = reading{topic: r.topic, topicID: topicID, next: map[int32]int64{}}
	}
	if r.held, err = cl.openTransactions(ctx, r.topic); err != nil {
		return err
	}

	err = topics.ScanStable(ctx, cl.Client, r.topic, r.next, func(records []*kgo.Record) error {
		r.records = append(r.records, records...)
		return nil
	})
	if errors.Is(err, kerr.OffsetOutOfRange) {
		r.next = nil // The log has lost records, so those that were read may be gone.
	}
	return err
}

func (r *reading) sorted() []*kgo.Record {
	slices.SortStableFunc(r.records, func(a, b *kgo.Record) int { return cmp.Compare(a.Partition, b.Partition) })
	return r.records
}

// openTransactions describes the partitions of a topic that an open transaction holds. A commit is acknowledged before its
// markers are written, so it fails while a transaction ends: a test that has just committed must see its records.
func (cl *helperClient) openTransactions(ctx context.Context, topic string) ([]string, error) {
	held, err := cl.heldPartitions(ctx, topic)
	if err != nil || len(held) == 0 {
		return nil, err
	}
	ending, err := cl.admin.ListTransactions(ctx, nil, []string{"PrepareCommit", "PrepareAbort"})
	if err != nil {
		return nil, err
	}
	if len(ending) > 0 {
		return nil, saw("the transactions %q are ending", ending.TransactionalIDs())
	}
	return cl.heldPartitions(ctx, topic) // A transaction may have ended since the first look.
}

func (cl *helperClient) heldPartitions(ctx context.Context, topic string) (held []string, _ error) {
	ends, err := complete(cl.admin.ListEndOffsets(ctx, topic))
	if err != nil {
		return nil, err
	}
	stable, err := complete(cl.admin.ListCommittedOffsets(ctx, topic))
	if err != nil {
		return nil, err
	}

	for partition := range int32(len(ends[topic])) {
		if from := stable[topic][partition].Offset; from < ends[topic][partition].Offset {
			held = append(held, fmt.Sprintf("an open transaction holds partition %d from offset %d", partition, from))
		}
	}
	return held, nil
}

// complete fails if the offset of a partition is missing.
func complete(offsets kadm.ListedOffsets, err error) (kadm.ListedOffsets, error) {
	return offsets, cmp.Or(err, offsets.Error())
}

// Records returns what a consumer with read_committed would read from a topic, ordered by partition and offset.
func (c *Cluster) Records(ctx context.Context, topic string) ([]*kgo.Record, error) {
	r := reading{topic: topic}
	err := c.until(ctx, "the records of topic "+topic, func(ctx context.Context, cl *helperClient) error {
		t, err := cl.requireTopic(ctx, topic)
		if err != nil {
			return err
		}
		return r.advance(ctx, cl, t.TopicID)
	})
	return r.sorted(), err
}

// WaitForRecords waits until a topic exists and has at least count committed records, and returns all of them.
func (c *Cluster) WaitForRecords(ctx context.Context, topic string, count int) ([]*kgo.Record, error) {
	r := reading{topic: topic}
	err := c.until(ctx, counted(count, "record")+" in topic "+topic, func(ctx context.Context, cl *helperClient) error {
		t, err := cl.describeTopic(ctx, topic)
		if err != nil {
			return err
		}
		if err := r.advance(ctx, cl, t.TopicID); err != nil {
			return err
		}
		if len(r.records) < count {
			return saw("%s", strings.Join(append([]string{"it has " + counted(len(r.records), "committed record")}, r.held...), "; "))
		}
		return nil
	})
	return r.sorted(), err
}
