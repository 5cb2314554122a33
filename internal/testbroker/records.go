// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/client/topics"
)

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
	if err := cl.checkNoTransactionEnds(ctx); err != nil {
		return nil, err
	}
	return cl.heldPartitions(ctx, topic) // A transaction may have ended since the first look.
}

func (cl *helperClient) checkNoTransactionEnds(ctx context.Context) error {
	ending, err := cl.admin.ListTransactions(ctx, nil, []string{"PrepareCommit", "PrepareAbort"})
	if err != nil || len(ending) == 0 {
		return err
	}
	return saw("the transactions %q are ending", ending.TransactionalIDs())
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
	err := c.until(ctx, plural.Count(count, "record")+" in topic "+topic, func(ctx context.Context, cl *helperClient) error {
		t, err := cl.describeTopic(ctx, topic)
		if err != nil {
			return err
		}
		if err := r.advance(ctx, cl, t.TopicID); err != nil {
			return err
		}
		if len(r.records) < count {
			return saw("%s", strings.Join(append([]string{"it has " + plural.Count(len(r.records), "committed record")}, r.held...), "; "))
		}
		return nil
	})
	return r.sorted(), err
}
