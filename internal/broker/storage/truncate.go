// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"

	"gregor/internal/broker/storage/producer"
	"gregor/internal/broker/storage/segment"
)

// TruncateTo removes everything at and above off. The durable point and the flushed end are
// lowered, durably, before anything is removed: after a crash in between the log must not seem
// to have lost records.
func (l *Log) TruncateTo(off int64) error {
	if err := l.ensureOpen(); err != nil {
		return err
	}

	if off >= l.end.Load() {
		// An epoch that begins at the end has no record, and the leader may never have had it.
		l.mu.Lock()
		if l.epochs.TruncateEnd(off) {
			l.epochsFile.listChanged()
		}
		l.mu.Unlock()
		return nil
	}
	if off <= l.start.Load() {
		return l.TruncateFully(off)
	}

	l.changingSegments.lock()
	off, err := l.truncationOffset(off)
	if start := l.start.Load(); err == nil && off < start {
		l.changingSegments.unlock()
		return l.TruncateFully(start)
	}
	defer l.changingSegments.unlock()
	defer l.times.lock()()

	var change rewrite
	if err == nil {
		change, err = l.beginRewrite(off, math.MaxInt64)
		defer change.end()
	}
	if err == nil {
		err = l.times.forget(off)
	}
	if err == nil {
		err = l.expiry.truncateTimeline(off)
	}
	if err == nil {
		err = l.repairs.lost.truncate(off)
	}
	if err == nil {
		err = l.lowerDurablePoint(off, l.start.Load())
	}

	var s *segment.Segment
	if err == nil {
		s, err = l.truncate(off, change)
	}
	if err == nil {
		// The truncation must be durable before anything is appended: if a power cut removed
		// it and kept later appends, old batches would follow new ones.
		if err = s.Sync(); err == nil {
			err = l.dir.fs.SyncDir(l.dirPath())
		}
	}

	l.truncationEnded(err)
	if err == nil {
		l.queueUnsealed()
		l.dir.cfg.Events.truncated(l, l.end.Load())
	}
	return l.ioError(err)
}

// queueUnsealed queues segments again that were waiting to be sealed when the log was
// truncated: jobs from before a truncation have no effect.
func (l *Log) queueUnsealed() {
	l.mu.Lock()
	sealed, cuts := l.sealedUpTo, l.commits.truncations
	l.mu.Unlock()
	segs := *l.segs.Load()
	for i, s := range segs[:len(segs)-1] {
		if next := segs[i+1].Base(); next > sealed {
			l.dir.sealLater(sealJob{log: l, seg: s, base: next, truncations: cuts})
		}
	}
}

// truncationEnded lets the committer handle the log again.
func (l *Log) truncationEnded(err error) {
	l.mu.Lock()
	l.commits.truncationEnded(err)
	l.mu.Unlock()
	l.markDirty()
}

// truncationOffset returns the end of the log after a truncation at off: the base offset of the
// batch that contains off, if there is one. The durable point is lowered to it; the leader
// sends the records in between again.
func (l *Log) truncationOffset(off int64) (int64, error) {
	segs := *l.segs.Load()
	for {
		i := max(segmentFor(segs, off-1), 0) // the last that begins below off
		_, base, err := segs[i].Locate(off)
		if err != nil {
			return off, err
		}
		off = min(off, base)
		if i == 0 || off > segs[i].Base() {
			return off, nil
		}
	}
}

func (l *Log) truncate(off int64, change rewrite) (*segment.Segment, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return nil, err
	}
	l.txnIndexes.truncationSteps.Add(1)
	defer l.txnIndexes.truncationSteps.Add(1)

	segs := *l.segs.Load()
	keep := len(segs)
	for keep > 1 && segs[keep-1].Base() >= off {
		keep--
	}
	s := segs[keep-1]
	if keep < len(segs) {
		if err := l.activate(s, segs); err != nil {
			return nil, err
		}
	}
	if err := s.ForgetHoles(off); err != nil {
		return nil, err
	}
	_, end, err := s.Truncate(off)
	if err != nil {
		return nil, err
	}
	l.dropHandleLocked()
	l.active = s
	l.publishLocked(segs[:keep:keep], change)
	l.end.Store(end)
	l.changed()
	l.sealedUpTo = min(l.sealedUpTo, s.Base())
	l.commits.written(s)
	if keep < len(segs) {
		if err := l.renameAway(segs[keep:], true); err != nil {
			return nil, err
		}
		l.removeSegments(segs[keep:])
	}
	if l.hw.Load() > end {
		l.hw.Store(end)
	}
	if l.epochs.TruncateEnd(end) {
		l.epochsFile.listChanged()
	}
	if err := l.reloadProducersLocked(end); err != nil {
		return nil, err
	}
	return s, nil
}

// beginTruncation keeps commits from the log, which would raise its durable point again, and waits until the
// journal has no entries of it, which a replay would bring back.
func (l *Log) beginTruncation() error {
	l.mu.Lock()
	l.commits.truncationBegins()
	last := l.commits.lastEntry
	l.mu.Unlock()
	if err := l.tail.end(); err != nil {
		return err
	}
	return l.dir.awaitRetired(last)
}

// lowerDurablePoint lowers the durable point and the recovery point to off, and syncs them:
// the segments above are no longer sealed.
func (l *Log) lowerDurablePoint(off, start int64) error {
	if err := l.beginTruncation(); err != nil {
		return err
	}
	l.mu.Lock()
	l.commits.truncatesTo(off)
	if l.flushed.Load() > off {
		l.flushed.Store(off)
	}
	segs := *l.segs.Load()
	l.sealedUpTo = min(l.sealedUpTo, segs[segmentFor(segs, off)].Base())
	pt := l.durablePointLocked(min(l.flushed.Load(), off))
	pt.Start, pt.HighWatermark = start, min(pt.HighWatermark, off)
	if pt.Epochs != 0 {
		pt.Epochs = l.epochsFile.content.sumBelow(off)
	}
	l.mu.Unlock()
	if err := l.dir.durablePoints.Set(l.key(), pt, true); err != nil {
		return err
	}
	return l.dir.checkpoints.lowerRecoveryPoint(l, off)
}

// reloadProducersLocked rebuilds the producer table as of offset end, after a truncation.
func (l *Log) reloadProducersLocked(end int64) error {
	entries, err := l.dir.fs.List(l.path)
	if err != nil {
		return err
	}
	var snapshots []int64
	for _, e := range entries {
		o, suffix, ok := parseFileName(e.Name())
		if !ok || suffix != segment.SnapshotSuffix {
			continue
		}
		if o > end {
			_ = l.dir.fs.Remove(filepath.Join(l.path, e.Name()))
			continue
		}
		snapshots = append(snapshots, o)
	}
	slices.Sort(snapshots)
	t, err := l.replacementProducersLocked(snapshots, end)
	if err != nil {
		return err
	}
	t.Committed(l.hw.Load())
	l.producers = t
	l.noteUnstableLocked()
	return nil
}

// replacementProducersLocked is producersAt for a table that replaces the log's own. If the process has no room for both, it frees
// the log's table first, after a trial replay has shown that the log can be read.
func (l *Log) replacementProducersLocked(snapshots []int64, end int64) (*producer.Table, error) {
	segs := *l.segs.Load()
	if l.dir.memory.fitsSecondTable(l.producers.Bytes()) {
		return l.producersAt(segs, snapshots, end)
	}

	if err := l.loadProducers(producer.NewTableOfTransactions(), segs, snapshots, end); err != nil {
		return nil, err
	}
	l.producers.Clear()
	t, err := l.producersAt(segs, snapshots, end)
	if err != nil { // A log without its producers would accept duplicates.
		l.dir.fail(fmt.Errorf("rebuild the producers of %s: %w", l.name, err))
		return nil, l.dir.Err()
	}
	return t, nil
}

// TruncateFully removes all records; the log continues at offset start.
func (l *Log) TruncateFully(start int64) error {
	if !l.cfg.Load().Tiered || start != l.start.Load() {
		return l.truncateFully(start, startSnapshot{})
	}
	if l.dir.memory.fitsSecondTable(l.snapshotBytes(start)) {
		encoded, err := l.ProducerSnapshot(start)
		if err != nil {
			return err
		}
		return l.truncateFully(start, startSnapshot{encoded: encoded})
	}
	return l.truncateFully(start, startSnapshot{isOnDisk: true})
}

// A startSnapshot has the producers with which an emptied log begins. The zero value has none.
type startSnapshot struct {
	encoded []byte // It is a valid snapshot, or nil.
	// isOnDisk tells that the log's own file is read in pieces instead, if that file is valid.
	isOnDisk bool
}

func (l *Log) truncateFully(start int64, snapshot startSnapshot) error {
	if err := l.ensureOpen(); err != nil {
		return err
	}
	l.changingSegments.lock()
	defer l.changingSegments.unlock()
	defer l.times.lock()()
	change, err := l.beginRewrite(0, math.MaxInt64)
	defer change.end()
	if err != nil {
		return l.ioError(err)
	}

	if err := l.times.forget(0); err != nil {
		return l.ioError(err)
	}
	if err := l.repairs.lost.truncate(start); err != nil {
		return l.ioError(err)
	}
	if err := l.expiry.truncateTimeline(start); err != nil {
		return l.ioError(err)
	}
	err = l.lowerDurablePoint(start, start)
	if err == nil && snapshot.isOnDisk {
		l.dir.sealAll()
		err = readInPieces(l.dir.fs, l.snapshotPath(start), producer.CheckSnapshotFile)
		snapshot.isOnDisk = err == nil
		err = unlessSnapshotIsLost(err)
	}
	if err == nil && snapshot.encoded != nil {
		l.dir.sealAll() // A seal that is under way may write or remove the same file.
		err = l.tiering.writeSnapshotDurably(start, func(f io.WriterAt) error {
			_, err := f.WriteAt(snapshot.encoded, 0)
			return err
		})
	}
	if err == nil {
		err = l.restartAt(start, snapshot, change)
	}
	if err == nil {
		err = l.dir.fs.SyncDir(l.dirPath())
	}
	l.truncationEnded(err)
	if err == nil {
		l.dir.cfg.Events.truncated(l, l.end.Load())
	}
	return l.ioError(err)
}

func (l *Log) restartAt(start int64, snapshot startSnapshot, change rewrite) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}

	segs := *l.segs.Load()
	l.dropHandleLocked()
	var err error
	for i := 0; i < len(segs) && err == nil; i++ {
		keepsSnapshot := (snapshot.encoded != nil || snapshot.isOnDisk) && segs[i].Base() == start
		err = l.renameAway(segs[i:i+1], !keepsSnapshot)
	}
	var s *segment.Segment
	if err == nil {
		s, err = segment.Create(l.dir.segmentConfig(l, l.cfg.Load()), l.path, start, "")
	}
	if err != nil {
		// The log stays as it was: the files get their names back, because the next start
		// would remove renamed ones.
		l.dir.renameBack(segs)
		return err
	}

	l.active = s
	l.start.Store(start) // Readers rely on this order.
	l.publishLocked([]*segment.Segment{s}, change)
	l.removeSegments(segs)
	l.end.Store(start)
	l.changed()
	l.flushed.Store(start)
	l.hw.Store(start)
	l.sealedUpTo = start

	l.epochs.Clear()
	l.epochsFile.listChanged()
	l.producers.Clear()
	if snapshot.encoded != nil {
		_ = l.producers.Load(snapshot.encoded) // The caller has checked it.
	}
	if snapshot.isOnDisk {
		path := filepath.Join(l.path, segment.FileName(start, segment.SnapshotSuffix))
		if err := readInPieces(l.dir.fs, path, l.producers.LoadFrom); err != nil {
			l.dir.fail(fmt.Errorf("load the producers of %s: %w", l.name, err)) // A log without them would accept duplicates.
			return l.dir.Err()
		}
	}
	l.noteUnstableLocked()
	l.commits.namesChanged()
	return nil
}

// IncrementStart raises the log start offset. Records below it are no longer read, and retention
// deletes their segments.
func (l *Log) IncrementStart(off int64) error {
	if err := l.ensureOpen(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	return l.incrementStartLocked(off)
}

// SyncLogStart makes the log start offset durable, which otherwise takes up to a second.
func (l *Log) SyncLogStart() error {
	if err := l.usable(); err != nil {
		return err
	}
	return l.ioError(l.dir.durablePoints.SyncWritten())
}

func (l *Log) incrementStartLocked(off int64) error {
	if off <= l.start.Load() {
		return nil
	}
	if off > l.end.Load() {
		return ErrOffsetOutOfRange{off, l.start.Load(), l.end.Load()}
	}
	l.start.Store(off)
	l.changed()
	if l.hw.Load() < off {
		l.hw.Store(off)
	}
	if l.epochs.TruncateStart(off) {
		l.epochsFile.listChanged()
	}
	if err := l.dir.durablePoints.Set(l.key(), l.durablePointLocked(l.flushed.Load()), false); err != nil {
		return l.ioError(err)
	}
	return nil
}
