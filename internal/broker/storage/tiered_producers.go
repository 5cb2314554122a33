// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/producer"
	"gregor/internal/broker/storage/segment"
)

// A producer may repeat a batch that is only in the store by then. So a tiered log keeps a producer snapshot at its local start.

// snapshotsAllBatches tells whether the snapshots of this log have all remembered batches of a producer.
//
// Differs from Kafka, whose snapshots have only the last batch of a producer, so that it refuses the retry of an earlier one.
// A log that is not tiered finds those in its segments.
func (t *tiering) snapshotsAllBatches() bool { return t.log.cfg.Load().Tiered }

// ensureSnapshot precedes the deletion of the segments below base. A segment that was sealed after a crash or a
// truncation may have no snapshot at its end.
//
// It replays the log once for each part of the producers, because a full node has no room for a second whole table.
func (t *tiering) ensureSnapshot(base int64) error {
	l := t.log
	if base <= l.start.Load() || l.hasSnapshot(base) {
		return nil
	}
	segs := *l.segs.Load()
	var snapshots []int64
	if first := segs[segmentFor(segs, l.start.Load())].Base(); l.hasSnapshot(first) {
		snapshots = append(snapshots, first)
	}

	parts := l.replayParts(snapshots)
	return t.writeSnapshotDurably(base, func(f io.WriterAt) error {
		w := producer.NewSnapshotWriter(f, t.snapshotsAllBatches())
		for part := range parts {
			table := producer.NewTableOfPart(part, parts)
			if err := l.loadProducers(table, segs, snapshots, base); err != nil {
				return err
			}
			w.Add(table)
		}
		return w.Finish()
	})
}

// replayParts returns into how many parts a replay divides the producers, so that each is within about largestSecondTable.
// It judges by the log's table, and by the snapshots, whose producers may have expired since.
func (l *Log) replayParts(snapshots []int64) int {
	bytes := l.producerBytes()
	for _, offset := range snapshots {
		bytes = max(bytes, producer.BytesOfEncoded(l.snapshotBytes(offset)))
	}
	return int(bytes/l.dir.memory.largestSecondTable()) + 1
}

func (l *Log) snapshotPath(offset int64) string {
	return filepath.Join(l.dirPath(), segment.FileName(offset, segment.SnapshotSuffix))
}

// snapshotBytes returns the size of the producer snapshot at an offset, or 0 if there is none.
func (l *Log) snapshotBytes(offset int64) int64 {
	info, err := l.dir.fs.Stat(l.snapshotPath(offset))
	if err != nil {
		return 0
	}
	return info.Size()
}

// hasSnapshot tells whether there is a valid producer snapshot at an offset.
func (l *Log) hasSnapshot(offset int64) bool {
	return readInPieces(l.dir.fs, l.snapshotPath(offset), producer.CheckSnapshotFile) == nil
}

// writeSnapshotDurably leaves the snapshot out on a full disk, because its callers are about to free space.
func (t *tiering) writeSnapshotDurably(offset int64, write func(io.WriterAt) error) error {
	err := t.log.writeSnapshot(offset, write)
	if vfs.IsNoSpace(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return t.log.dir.fs.SyncDir(t.log.dirPath())
}

// ProducerSnapshot returns the state of the producers at the base offset of a segment, for RestartAt; nil if it has no valid snapshot.
func (l *Log) ProducerSnapshot(base int64) ([]byte, error) {
	b, err := vfs.ReadFile(l.dir.fs, l.snapshotPath(base))
	if err != nil || producer.CheckSnapshot(b) != nil {
		return nil, l.ioError(unlessSnapshotIsLost(err))
	}
	return b, nil
}

// unlessSnapshotIsLost returns nil for the error of a missing or invalid snapshot. After any other error the snapshot may still
// be whole, and a log that went on without it would accept duplicates.
func unlessSnapshotIsLost(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, producer.ErrInvalidSnapshot) {
		return nil
	}
	return err
}

// RestartAt is TruncateFully for a tiered log, which then knows the producers of a snapshot, unless that is nil. Nothing may
// be appended meanwhile.
func (l *Log) RestartAt(start int64, snapshot []byte) error {
	if snapshot != nil {
		if err := producer.CheckSnapshot(snapshot); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalidBatch, err)
		}
	}
	return l.truncateFully(start, startSnapshot{encoded: snapshot})
}

// usesSnapshot tells whether the producer snapshot at an offset is of use to a log that begins at start. In a tiered log that at the
// start is too, because the producers' records still exist.
func (t *tiering) usesSnapshot(offset, start int64) bool {
	return offset > start || (offset == start && t.log.cfg.Load().Tiered)
}

// producersAtStart returns the producer table with which a scan of the whole log begins.
func (t *tiering) producersAtStart(base int64) *producer.Table {
	table := producer.NewTable()
	if t.log.cfg.Load().Tiered && readInPieces(t.log.dir.fs, t.log.snapshotPath(base), table.LoadFrom) != nil {
		table.Clear()
	}
	return table
}
