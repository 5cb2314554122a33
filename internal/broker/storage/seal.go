// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/producer"
	"gregor/internal/broker/storage/segment"
)

// sealJob is a rolled segment whose indexes are to be written and synced. base is the base
// offset of the next segment, snapshot the producer snapshot at that offset (nil: none).
type sealJob struct {
	log      *Log
	seg      *segment.Segment // nil once it is deleted; the snapshot is still needed
	base     int64
	snapshot *producer.Frozen
	// truncations is the log's count of truncations when the segment was rolled: after
	// another one, base may no longer be the base offset of the next segment.
	truncations uint64
}

func (d *Dir) sealLater(j sealJob) {
	if !j.seg.Acquire() {
		j.snapshot.Release()
		return
	}
	d.memory.snapshots.Add(j.snapshot.Bytes())
	d.maintenance.mu.Lock()
	d.maintenance.seals = append(d.maintenance.seals, j)
	d.maintenance.mu.Unlock()
	d.maintenance.wakeUp()
}

// sealAll seals the queued segments in order. On a full disk the rest stays queued.
func (d *Dir) sealAll() {
	d.maintenance.sealing.lock()
	defer d.maintenance.sealing.unlock()
	for d.Err() == nil {
		d.maintenance.mu.Lock()
		if len(d.maintenance.seals) == 0 {
			d.maintenance.mu.Unlock()
			return
		}
		j := d.maintenance.seals[0]
		d.maintenance.mu.Unlock()
		if err := d.seal(j); err != nil {
			if vfs.IsNoSpace(err) {
				d.space.setFull(true)
				d.releaseDeletedSegments()
				return
			}
			d.fail(fmt.Errorf("seal a segment of %s: %w", j.log.name, err))
			return
		}
		d.maintenance.mu.Lock()
		d.maintenance.seals[0] = sealJob{} // The array would keep its snapshot.
		d.maintenance.seals = d.maintenance.seals[1:]
		d.maintenance.mu.Unlock()
		d.memory.snapshots.Add(-j.snapshot.Bytes())
		j.snapshot.Release()
		if j.seg != nil {
			j.seg.Release()
		}
	}
}

// releaseDeletedSegments lets go of queued segments that retention has deleted. Their files would otherwise stay until
// their indexes are written, for which the disk has no space because of them. The caller holds d.maintenance.sealing.
func (d *Dir) releaseDeletedSegments() {
	d.maintenance.mu.Lock()
	jobs := slices.Clone(d.maintenance.seals)
	d.maintenance.mu.Unlock()

	for i, j := range jobs {
		if j.seg == nil || !j.log.forgetDeleted(j) {
			continue
		}
		d.maintenance.mu.Lock()
		d.maintenance.seals[i].seg = nil
		d.maintenance.mu.Unlock()
		j.seg.Release()
	}
}

// forgetDeleted tells whether the job's segment is deleted. If so, it no longer waits for a flush.
func (l *Log) forgetDeleted(j sealJob) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if j.base > l.start.Load() || slices.Contains(*l.segs.Load(), j.seg) {
		return false
	}

	if l.commits.forget(j.seg) {
		j.seg.Release()
	}
	return true
}

// unsealed tells whether rolled segments are still queued, because the disk is full.
func (d *Dir) unsealed() bool {
	d.maintenance.mu.Lock()
	defer d.maintenance.mu.Unlock()
	return len(d.maintenance.seals) > 0
}

// seal writes and syncs the files of a rolled segment; then the recovery point may be raised
// above it.
func (d *Dir) seal(j sealJob) error {
	l := j.log
	var err error
	if j.seg != nil {
		err = l.sealSegment(j.seg)
	}
	if err == nil && j.snapshot != nil && !l.truncatedSince(j.truncations) {
		err = l.writeSnapshot(j.base, j.snapshot.WriteSnapshot)
		if l.truncatedSince(j.truncations) {
			_ = d.fs.Remove(filepath.Join(l.dirPath(), segment.FileName(j.base, segment.SnapshotSuffix)))
		}
	}

	if err == nil {
		err = l.writeEpochs(true)
	}
	fresh := l.isNew.Load()
	if err == nil && fresh {
		// Commits do not sync this file once isNew is false.
		err = d.syncFile(filepath.Join(l.dirPath(), partitionMetaName))
	}
	if err == nil {
		err = d.fs.SyncDir(l.dirPath())
	}
	if err == nil && fresh {
		if err = d.fs.SyncDir(d.path); err == nil {
			l.isNew.Store(false)
		}
	}

	if errors.Is(err, fs.ErrNotExist) {
		d.suspect(l) // unless it was deleted meanwhile
		return nil
	}
	if err != nil {
		return err
	}

	l.mu.Lock()
	if j.seg != l.active && l.commits.forget(j.seg) {
		defer j.seg.Release()
	}
	rose := false
	if l.commits.unchangedSince(j.truncations) {
		l.sealedUpTo = max(l.sealedUpTo, j.base)
		// Segments are sealed in order, so everything below base is durable, also in a log
		// that is not flushed by commits.
		rose = j.base > l.flushed.Load()
		if rose {
			l.flushed.Store(j.base)
			err = d.durablePoints.Set(l.key(), l.durablePointLocked(j.base), false)
		}
	}
	l.mu.Unlock()

	if rose {
		d.cfg.Events.flushed(l, j.base)
	}
	return err
}

func (l *Log) sealSegment(s *segment.Segment) error {
	if err := l.txnIndexes.note(s); err != nil {
		return err
	}
	return s.Seal()
}

func (l *Log) truncatedSince(cuts uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.commits.truncations != cuts
}

// writeSnapshot writes and syncs the producer snapshot at offset.
func (l *Log) writeSnapshot(offset int64, write func(io.WriterAt) error) error {
	return l.replaceFileBy(segment.FileName(offset, segment.SnapshotSuffix), true, write)
}
