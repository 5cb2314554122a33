// SPDX-License-Identifier: Apache-2.0

package table

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"gregor/connect/iceberg/internal/index"
	"gregor/connect/iceberg/internal/schema"
)

// This file stops a Writer when the changes of a key may be in two partitions of the topic, where their order is unknown.
//
//  1. The index and the batch know the partition of each key that has a row.
//  2. A delete leaves no row, and may be read before an older row in another partition. So the table stores the number of
//     the topic's partitions, and nothing is committed that was read after that has grown.
//  3. Keys may have moved before the table was begun. For that case, deletedKeys remembers what it can.

func (w *Writer) checkSamePartition(earlier, later int32) error {
	if earlier == later || earlier == unknownPartition || !w.obeys(ruleOnePartition) {
		return nil
	}
	return fmt.Errorf("%w: partitions %d and %d of %s have changes of one key, and their order is unknown; this follows from adding "+
		"partitions or from another partitioner; fill a new topic and a new table", ErrKeyMoved, earlier, later, w.options.Topic)
}

// checkPartitionCount follows the reading of the records that it is to cover.
func (w *Writer) checkPartitionCount(ctx context.Context) error {
	if !w.isKeyed() || w.options.CountPartitions == nil {
		return nil
	}
	count, err := w.options.CountPartitions(ctx)
	if err != nil {
		return err
	}

	known := cmp.Or(w.progress.partitionCount, w.partitionCount, count)
	if count > known && !w.options.AcceptsNewPartitions && w.obeys(ruleSamePartitionCount) {
		return fmt.Errorf("%w: %s had %d and has %d, so keys may have moved, and the order of their changes is unknown; fill a new "+
			"topic and a new table", ErrNewPartitions, w.options.Topic, known, count)
	}
	w.partitionCount = max(known, count)
	return nil
}

// deletedKeys has the partition of each deleted key, until all records that precede the deletes have been read. When its
// memory is full it keeps the earliest, because those at the start of a new partition overtake the most.
type deletedKeys struct {
	entries *index.Index
	// limit is the size from which no key is added.
	limit int
	// lastAdded is by the Writer's own clock.
	lastAdded time.Time
}

func newDeletedKeys(memory Memory, limit int) deletedKeys {
	return deletedKeys{entries: index.New(memory, func(*index.Entry) bool { return true }), limit: limit}
}

func (w *Writer) rememberDelete(h index.Hash, partition int32) {
	d := &w.deleted
	if max(w.partitionCount, len(w.positions)) > 1 && d.entries.Bytes() < d.limit && d.entries.MakeRoom(h) {
		d.entries.Put(index.Entry{Hash: h, File: deletedKey, Partition: partition})
		d.lastAdded = w.options.Now()
	}
}

// rememberEarlyDelete is for a table that has no key columns yet, so the values must tell their types.
func (w *Writer) rememberEarlyDelete(key []schema.Value, partition int32) {
	fields := make(keyFields, len(key))
	for i, v := range key {
		fields[i] = keyField{kind: schema.Long, positions: []int{i}}
		if v.Form() == schema.BytesForm {
			fields[i].kind = schema.String
		}
	}
	if h, err := fields.hash(key); err == nil {
		w.rememberDelete(h, partition)
	}
}

func (w *Writer) checkDeletedKey(h index.Hash, partition int32) error {
	if deleted, ok := w.deleted.entries.Get(h); ok {
		return w.checkSamePartition(deleted.Partition, partition)
	}
	return nil
}

// forgetSettledDeletes follows a change of the times at which partitions were read to their ends.
func (w *Writer) forgetSettledDeletes() {
	for _, p := range w.positions {
		if !p.caughtUp.After(w.deleted.lastAdded) {
			return
		}
	}
	w.deleted.entries.Clear()
}
