// SPDX-License-Identifier: Apache-2.0

package table

import (
	"cmp"
	"context"
	"fmt"

	"gregor/connect/iceberg/internal/index"
	"gregor/connect/iceberg/internal/schema"
)

// This file stops a Writer when the changes of a key may be in two partitions of the topic, where their order is unknown.
//
//  1. The index and the batch know the partition of each key that has a row.
//  2. A delete leaves no row, and may be read before an older row in another partition. So deletedKeys has its partition.
//  3. New partitions move nearly all keys sooner or later. The table stores their number, so that a Writer stops at once.

func (w *Writer) checkSamePartition(earlier, later int32) error {
	if earlier == later || earlier == unknownPartition {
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
	if count > known && !w.options.AcceptsNewPartitions {
		return fmt.Errorf("%w: %s had %d and has %d, so keys may have moved, and the order of their changes is unknown; fill a new "+
			"topic and a new table", ErrNewPartitions, w.options.Topic, known, count)
	}
	w.partitionCount = max(known, count)
	return nil
}

func (w *Writer) rememberDelete(h index.Hash, partition int32) error {
	if max(w.partitionCount, len(w.positions), len(w.progress.Offsets)) <= 1 {
		return nil
	}
	if !w.deleted.unstored.MakeRoom(h) {
		return w.deletedKeysFull()
	}
	w.deleted.unstored.Put(index.Entry{Hash: h, File: deletedKey, Partition: partition})
	return nil
}

// rememberEarlyDelete is for a table that has no key columns yet, so the values must tell their types.
func (w *Writer) rememberEarlyDelete(key []schema.Value, partition int32) error {
	fields := make(keyFields, len(key))
	for i, v := range key {
		fields[i] = keyField{kind: schema.Long, positions: []int{i}}
		if v.Form() == schema.BytesForm {
			fields[i].kind = schema.String
		}
	}

	h, err := fields.hash(key)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBadRow, err)
	}
	if err := w.checkDeletedKey(h, partition); err != nil {
		return err
	}
	return w.rememberDelete(h, partition)
}

func (w *Writer) checkDeletedKey(h index.Hash, partition int32) error {
	if earlier, ok := w.deleted.partitionOf(h); ok {
		return w.checkSamePartition(earlier, partition)
	}
	return nil
}
