// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"fmt"

	"gregor/connect/iceberg/internal/datafile"
	"gregor/connect/iceberg/internal/index"
	"gregor/connect/iceberg/internal/schema"
)

// admit does all that can fail for reasons other than the record, and returns nil if the record was taken before.
func (w *Writer) admit(ctx context.Context, at Origin) (*position, error) {
	if w.failure != nil {
		return nil, w.failure
	}
	if err := w.settle(ctx); err != nil {
		return nil, err
	}

	p := w.positions[at.Partition]
	switch {
	case p == nil:
		return nil, w.giveUp(fmt.Errorf("partition %d is not assigned", at.Partition))
	case at.Offset < 0:
		return nil, fmt.Errorf("%w: its offset is negative", ErrBadRow)
	case at.Offset < p.next:
		return nil, nil
	}
	return p, nil
}

func (w *Writer) take(p *position, at Origin) {
	p.advance(at.Offset)
	w.currentBatch().records++
}

// Write adds a row, which has a value for each field of the shape. It keeps nothing of the row.
func (w *Writer) Write(ctx context.Context, at Origin, s *Shape, row []schema.Value) error {
	return w.fail(w.write(ctx, at, s, row))
}

func (w *Writer) write(ctx context.Context, at Origin, s *Shape, row []schema.Value) error {
	p, err := w.admit(ctx, at)
	if p == nil {
		return err
	}

	var change index.Entry
	if w.isKeyed() {
		change, err = w.prepareChange(ctx, at, s.key, row)
		if err != nil {
			return err
		}
	}
	if s.layout != w.layout || s.generation != w.draft.generation {
		if err := w.bind(s); err != nil {
			return err
		}
	}

	if err := s.binding.Check(row); err != nil {
		return err
	}
	if stated, ok := s.origin.in(row); !ok || stated != at {
		return fmt.Errorf("%w: its %s and %s are not those of its record", ErrBadRow, PartitionColumn, OffsetColumn)
	}
	target, err := s.partitionOf(row)
	if err != nil {
		return err
	}

	change.File, change.Row, err = w.addRow(target, s, row)
	if err != nil {
		return w.giveUp(err)
	}
	change.Checksum = at.checksum()
	w.batch.checksum += change.Checksum
	if w.isKeyed() {
		w.batch.note(change)
	}
	w.take(p, at)
	return nil
}

// prepareChange checks a key, and makes room for it in the batch.
func (w *Writer) prepareChange(ctx context.Context, at Origin, key keyFields, row []schema.Value) (index.Entry, error) {
	h, err := key.hash(row)
	if err != nil {
		return index.Entry{}, fmt.Errorf("%w: %w", ErrBadRow, err)
	}

	// A commit frees the batch's share of the memory.
	if !w.currentBatch().makeRoom(h) {
		if err := w.commit(ctx); err != nil {
			return index.Entry{}, err
		}
		if !w.currentBatch().makeRoom(h) {
			return index.Entry{}, w.indexFull()
		}
	}

	change := index.Entry{Hash: h, File: deletedKey, Partition: at.Partition}
	if earlier, ok := w.batch.changes.Get(h); ok {
		return change, w.checkSamePartition(earlier.Partition, at.Partition)
	}
	return change, w.checkDeletedKey(h, at.Partition)
}

// makeRoom prepares for note.
func (b *batch) makeRoom(h index.Hash) bool {
	return b.changes.MakeRoom(h) && b.replacedMemory.resize(b.replacedBytes+datafile.PositionBytes)
}

// note makes a change the last one of its key.
func (b *batch) note(change index.Entry) {
	if earlier, ok := b.changes.Get(change.Hash); ok && earlier.File != deletedKey {
		b.replacedBytes += b.parts[earlier.File-1].replaced.Add(int64(earlier.Row))
		b.checksum -= earlier.Checksum
	}
	b.changes.Put(change)
}

// Delete removes the row with a key, if there is one. key has a value for each of Options.Key.
func (w *Writer) Delete(ctx context.Context, at Origin, key []schema.Value) error {
	return w.fail(w.delete(ctx, at, key))
}

func (w *Writer) delete(ctx context.Context, at Origin, key []schema.Value) error {
	p, err := w.admit(ctx, at)
	if p == nil {
		return err
	}
	if !w.isKeyed() || len(key) != len(w.options.Key) {
		return fmt.Errorf("%w: a delete has %d values for %d key columns", ErrBadRow, len(key), len(w.options.Key))
	}

	if err := w.deleteKey(ctx, at, key); err != nil {
		return err
	}
	w.take(p, at)
	return nil
}

func (w *Writer) deleteKey(ctx context.Context, at Origin, key []schema.Value) error {
	fields, err := findKey(w.DraftColumns(), w.options.Key)
	if err != nil {
		// A table that lacks the key's columns has no rows, or the index would have refused it.
		return w.rememberEarlyDelete(key, at.Partition)
	}
	for i := range fields {
		fields[i].positions = []int{i}
	}

	change, err := w.prepareChange(ctx, at, fields, key)
	if err != nil {
		return err
	}
	if err := w.rememberDelete(change.Hash, at.Partition); err != nil {
		return err
	}
	w.batch.note(change)
	return nil
}

// Truncate removes all rows. It refuses that in a topic of which it knows a second partition.
func (w *Writer) Truncate(ctx context.Context, at Origin) error {
	p, err := w.admit(ctx, at)
	if p == nil {
		return w.fail(err)
	}

	_, isStored := w.progress.Offsets[at.Partition]
	if len(w.positions) > 1 || len(w.progress.Offsets) > 1 || (len(w.progress.Offsets) == 1 && !isStored) {
		return w.fail(fmt.Errorf("%w: offset %d of %s-%d truncates it, but the topic has several partitions, so it is unknown which rows "+
			"came before that; fill a new topic and a new table", ErrUnsupported, at.Offset, w.options.Topic, at.Partition))
	}

	w.take(p, at)
	w.batch.dropRows()
	w.batch.truncates = true
	return nil
}

// Skip moves the partition's offset past a record that changes no row.
func (w *Writer) Skip(ctx context.Context, at Origin) error {
	p, err := w.admit(ctx, at)
	if p != nil {
		w.take(p, at)
	}
	return w.fail(err)
}
