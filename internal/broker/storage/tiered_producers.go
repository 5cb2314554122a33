// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/producer"
	"gregor/internal/broker/storage/segment"
)

// A producer may repeat a batch that is only in the store by then. So a tiered log keeps a producer snapshot at its local start.

// snapshotOf encodes the producers for this log.
//
// Differs from Kafka, whose snapshots have only the last batch of a producer, so that it refuses the retry of an earlier one.
// A log that is not tiered finds those in its segments.
func (t *tiering) snapshotOf(table *producer.Table) []byte {
	if t.log.cfg.Load().Tiered {
		return table.AppendSnapshotOfAll(nil)
	}
	return table.AppendSnapshot(nil)
}

// ensureSnapshot precedes the deletion of the segments below base. A segment that was sealed after a crash or a
// truncation may have no snapshot at its end.
func (t *tiering) ensureSnapshot(base int64) error {
	l := t.log
	if base <= l.start.Load() || l.ProducerSnapshot(base) != nil {
		return nil
	}
	segs := *l.segs.Load()
	var snapshots []int64
	if first := segs[segmentFor(segs, l.start.Load())].Base(); l.ProducerSnapshot(first) != nil {
		snapshots = append(snapshots, first)
	}
	table, err := l.producersAt(segs, snapshots, base)
	if err != nil {
		return err
	}
	return t.writeSnapshotDurably(base, t.snapshotOf(table))
}

// writeSnapshotDurably leaves the snapshot out on a full disk, because its callers are about to free space.
func (t *tiering) writeSnapshotDurably(offset int64, snapshot []byte) error {
	err := t.log.writeSnapshot(offset, snapshot, true)
	if vfs.IsNoSpace(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return t.log.dir.fs.SyncDir(t.log.dirPath())
}

// ProducerSnapshot returns the state of the producers at the base offset of a segment, for RestartAt; nil if it has no valid snapshot.
func (l *Log) ProducerSnapshot(base int64) []byte {
	b, err := vfs.ReadFile(l.dir.fs, filepath.Join(l.dirPath(), segment.FileName(base, segment.SnapshotSuffix)))
	if err != nil || producer.CheckSnapshot(b) != nil {
		return nil
	}
	return b
}

// RestartAt is TruncateFully for a tiered log, which then knows the producers of a snapshot, unless that is nil. Nothing may
// be appended meanwhile.
func (l *Log) RestartAt(start int64, snapshot []byte) error {
	if snapshot != nil {
		if err := producer.CheckSnapshot(snapshot); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalidBatch, err)
		}
	}
	return l.truncateFully(start, snapshot)
}

// usesSnapshot tells whether the producer snapshot at an offset is of use to a log that begins at start. In a tiered log that at the
// start is too, because the producers' records still exist.
func (t *tiering) usesSnapshot(offset, start int64) bool {
	return offset > start || (offset == start && t.log.cfg.Load().Tiered)
}

// producersAtStart returns the producer table with which a scan of the whole log begins.
func (t *tiering) producersAtStart(base int64) *producer.Table {
	table := producer.NewTable()
	if t.log.cfg.Load().Tiered {
		if snapshot := t.log.ProducerSnapshot(base); snapshot != nil {
			_ = table.Load(snapshot) // ProducerSnapshot has checked it.
		}
	}
	return table
}
