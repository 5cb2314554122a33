// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
)

// OpenSegment returns the bytes of the segment at base, [0, n) of f, unless it has known damage. The
// caller checks the batches that it reads, and calls CheckSegment if one is wrong. release must be called.
func (l *Log) OpenSegment(base int64) (f vfs.File, n int64, release func(), err error) {
	return l.openSegment(base, false)
}

// CheckSegment reads the segment at base whole. If it is damaged, that is reported, and the error is a *CorruptError.
func (l *Log) CheckSegment(base int64) error {
	_, _, release, err := l.openSegment(base, true)
	if err != nil {
		return err
	}
	release()
	return nil
}

func (l *Log) openSegment(base int64, check bool) (f vfs.File, n int64, release func(), err error) {
	if err := l.ensureOpen(); err != nil {
		return nil, 0, nil, err
	}
	segs := *l.segs.Load()
	s := segs[segmentFor(segs, base)]
	if s.Base() != base || !s.Acquire() {
		return nil, 0, nil, fmt.Errorf("%w: segment %d of %s", ErrNotFound, base, l.name)
	}
	h, err := s.File()
	if err == nil && (check || len(s.Damages()) > 0) {
		if err = s.CheckAll(h); err != nil {
			h.Release()
		}
	}
	if err != nil {
		s.Release()
		return nil, 0, nil, l.readError(err)
	}
	n, _ = s.End()
	return &backgroundReader{File: h.File, disk: &l.dir.background, handle: h, size: n}, n, func() { h.Release(); s.Release() }, nil
}

// LastOffsetOf returns a producer's epoch and the last offset of its last data batch (-1 if a marker came since). Compaction
// keeps these batches. The log's files must be open, as they are after Segments.
func (l *Log) LastOffsetOf(producerID int64) (epoch int16, last int64, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.producers.LastOffset(producerID)
}

// Truncations counts the truncations since the log was opened; lowest is the lowest
// offset that one of them truncated to.
func (l *Log) Truncations() (n uint64, lowest int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.commits.truncations, l.commits.lowestTruncation
}

// Cleaned is a segment that is written, by compaction or a repair, to replace others. It is
// used by one goroutine.
type Cleaned struct {
	l           *Log
	seg         *segment.Segment
	h           *segment.Handle
	file        backgroundWriter // All bytes of h are written through it.
	buf         []byte
	pending     []batch.View
	size        int64
	next        int64
	done        bool   // replaced or discarded
	truncations uint64 // the log's count when the replaced segments were read
}

const cleanedBuffer = 1 << 20

// NewCleaned begins a compacted segment at base; it is .cleaned on disk until Replace.
func (l *Log) NewCleaned(base int64) (*Cleaned, error) {
	return l.newCleaned(base, l.dir.isNearlyFull())
}

// newRepaired is NewCleaned for a repair, which is always urgent, because readers wait for it.
func (l *Log) newRepaired(base int64) (*Cleaned, error) { return l.newCleaned(base, true) }

func (l *Log) newCleaned(base int64, urgent bool) (*Cleaned, error) {
	if err := l.ensureOpen(); err != nil {
		return nil, err
	}
	path := l.dirPath()
	_ = l.dir.fs.Remove(filepath.Join(path, segment.FileName(base, segment.LogSuffix)+segment.CleanedSuffix))
	s, err := segment.Create(l.dir.segmentConfig(l, l.cfg.Load()), path, base, segment.CleanedSuffix)
	if err != nil {
		return nil, l.ioError(err)
	}
	h, err := s.File()
	if err != nil {
		return nil, l.ioError(err)
	}
	n, _ := l.Truncations()
	file := backgroundWriter{pieces: pieceSeries{disk: &l.dir.background, urgent: urgent}, file: h}
	return &Cleaned{l: l, seg: s, h: h, file: file, next: base, truncations: n}, nil
}

// Append adds a batch with its offsets as they are, above all earlier ones.
// The bytes are copied.
func (c *Cleaned) Append(v batch.View) error {
	if _, err := checkFrames([]batch.View{v}); err != nil {
		return err
	}
	if v.BaseOffset() < c.next {
		return fmt.Errorf("%w: base offset %d below %d", ErrInvalidBatch, v.BaseOffset(), c.next)
	}
	if len(c.buf) > 0 && len(c.buf)+len(v) > cleanedBuffer {
		if err := c.flush(); err != nil {
			return err
		}
	}
	c.buf = append(c.buf, v...)
	c.pending = append(c.pending, batch.View(nil))
	c.next = v.NextOffset()
	c.size += int64(len(v))
	return nil
}

func (c *Cleaned) flush() error {
	if len(c.buf) == 0 {
		return nil
	}
	vs := c.pending[:0]
	for b := c.buf; len(b) > 0; {
		n := batch.View(b).Size()
		vs = append(vs, batch.View(b[:n]))
		b = b[n:]
	}
	c.l.dir.backlog.appended(int64(len(c.buf)), false)
	end, _ := c.seg.End()
	_, err := c.file.WriteAt(c.buf, end)
	if err == nil {
		c.seg.Extend(vs)
	}
	c.buf, c.pending = c.buf[:0], c.pending[:0]
	if err != nil {
		return c.l.ioError(err)
	}
	return nil
}

// AppendAborted adds an entry to the transaction index.
func (c *Cleaned) AppendAborted(t AbortedTxn) error {
	c.seg.AddAborted(t)
	return nil
}

// Size is the number of bytes appended.
func (c *Cleaned) Size() int64 { return c.size }

// ExpectTruncations makes Replace refuse (ErrNotFound) if the log was truncated since Truncations
// returned n. Without it, since NewCleaned.
func (c *Cleaned) ExpectTruncations(n uint64) { c.truncations = n }

// Discard removes the files of a segment that will not be used.
func (c *Cleaned) Discard() error {
	if !c.done {
		c.done = true
		c.h.Release()
		c.seg.Remove()
	}
	return nil
}

// Replace replaces the sealed segments with the base offsets old, which must be neighbours, by
// with (nil: by nothing), whose base offset is the first of them. After a crash there are
// either the old segments or the new one: the new files are synced with the suffix .cleaned and
// renamed to .swap, then the old ones are removed, then .swap is renamed to the final names. A
// start that finds .swap files completes the replacement.
// The log counts as compacted up to the end of the old segments from then on.
func (l *Log) Replace(old []int64, with *Cleaned) error {
	return l.replace(old, with, func(next int64) (rewrite, error) {
		if l.AwaitsReplay() { // The cleaner may have taken aborted records for committed ones.
			return addsNoRecords, fmt.Errorf("%w: the transactions of %s are being replayed after a repair", ErrNotFound, l.name)
		}
		if err := l.checkpoint.discardBelow(next); err != nil {
			return addsNoRecords, l.ioError(err)
		}
		return addsNoRecords, l.NoteCompacted(next)
	})
}

// replace calls prepare with the offset at which the old segments end, before it changes any of them.
func (l *Log) replace(old []int64, with *Cleaned, prepare func(next int64) (rewrite, error)) error {
	if with != nil {
		if err := with.finish(); err != nil {
			_ = with.Discard()
			return l.ioError(err)
		}
	}

	l.changingSegments.lock()
	defer l.changingSegments.unlock()
	if err := l.usable(); err != nil {
		if with != nil {
			_ = with.Discard()
		}
		return err
	}

	l.dir.sealAll() // includes segments that were rolled just now
	gone, next, err := l.sealedAt(old, with)
	if err == nil {
		err = l.awaitRolledRetired()
	}
	var change rewrite
	if err == nil {
		change, err = prepare(next)
		defer change.end()
	}
	if err != nil {
		if with != nil {
			_ = with.Discard()
		}
		return err
	}

	if err := l.swap(gone, next, with); err != nil {
		err = l.ioError(err)
		l.undoSwap(gone, with)
		return err
	}

	l.mu.Lock()
	segs := *l.segs.Load()
	first := slices.Index(segs, gone[0])
	list := append([]*segment.Segment(nil), segs[:first]...)
	if with != nil {
		list = append(list, with.seg)
	}
	l.publishLocked(append(list, segs[first+len(gone):]...), change)
	l.commits.namesChanged()
	l.mu.Unlock()

	l.removeSegments(gone)
	if with != nil {
		with.done = true
		with.h.Release()
	}
	l.markDirty()
	return nil
}

// awaitRolledRetired waits until no entry of the journal names a rolled segment of the log.
func (l *Log) awaitRolledRetired() error {
	l.mu.Lock()
	last := l.commits.rolledEntry
	l.mu.Unlock()
	return l.ioError(l.dir.awaitRetired(last))
}

// sealedAt finds the segments to replace and the base of what follows them.
func (l *Log) sealedAt(old []int64, with *Cleaned) (gone []*segment.Segment, next int64, err error) {
	segs := *l.segs.Load()
	if len(old) == 0 {
		return nil, 0, fmt.Errorf("%w: nothing to replace", ErrNotFound)
	}
	first := segmentFor(segs, old[0])
	if first+len(old) >= len(segs) {
		return nil, 0, fmt.Errorf("%w: %s has no sealed segments at %v", ErrNotFound, l.name, old)
	}
	for i, base := range old {
		if segs[first+i].Base() != base {
			return nil, 0, fmt.Errorf("%w: %s has no segment at %d", ErrNotFound, l.name, base)
		}
	}
	next = segs[first+len(old)].Base()
	l.mu.Lock()
	sealed, cuts := l.sealedUpTo, l.commits.truncations
	l.mu.Unlock()
	if with != nil && with.truncations != cuts {
		return nil, 0, fmt.Errorf("%w: %s was truncated meanwhile", ErrNotFound, l.name)
	}
	if next > sealed {
		return nil, 0, fmt.Errorf("%w: the segments of %s below %d are not sealed yet", ErrNotFound, l.name, next)
	}
	if with != nil && with.seg.Base() != old[0] {
		return nil, 0, fmt.Errorf("%w: the cleaned segment begins at %d, the first old one at %d", ErrInvalidBatch, with.seg.Base(), old[0])
	}
	return segs[first : first+len(old) : first+len(old)], next, nil
}

// swap renames the files; each step is synced before the next.
func (l *Log) swap(gone []*segment.Segment, next int64, with *Cleaned) error {
	path := l.dirPath()
	// Recovery accepts gaps in offsets only below the durable point.
	if err := l.writeDurablePoint(); err != nil {
		return err
	}
	if err := l.dir.durablePoints.SyncWritten(); err != nil {
		return err
	}
	if with != nil {
		with.seg.SetNext(next)
		if err := with.seg.Rename(segment.SwapSuffix); err != nil {
			return err
		}
		if err := l.dir.fs.SyncDir(path); err != nil {
			return err
		}
	}
	if err := l.renameAway(gone, false); err != nil {
		return err
	}
	for i, s := range gone {
		if i == 0 && with != nil {
			continue // the snapshot at the first base stays with the new segment
		}
		err := l.dir.fs.Remove(filepath.Join(path, segment.FileName(s.Base(), segment.SnapshotSuffix)))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := l.dir.fs.SyncDir(path); err != nil || with == nil {
		return err
	}
	return with.seg.Rename("")
}

// writeDurablePoint writes the log's slot, unless the log was deleted, which has freed it.
func (l *Log) writeDurablePoint() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.commits.removed {
		return ErrClosed
	}
	return l.dir.durablePoints.Set(l.key(), l.durablePointLocked(l.flushed.Load()), false)
}

// undoSwap undoes a swap that failed half way. If the disk was only full, the log keeps the old segments, so the .swap files must be
// removed: a later start would complete the outdated replacement. Until the old segments durably have their names back, those files
// may be the only copy of the records. So they stay if the directory fails, and the next start completes the replacement.
func (l *Log) undoSwap(gone []*segment.Segment, with *Cleaned) {
	d := l.dir
	if err := l.takeBackSwap(gone, with); err != nil {
		d.fail(fmt.Errorf("keep the old segments of %s: %w", l.name, err))
		if with != nil {
			with.done = true
			with.h.Release()
		}
		return
	}

	if with != nil {
		_ = with.Discard()
	}
	l.mu.Lock()
	l.commits.namesChanged()
	l.mu.Unlock()
	l.markDirty()
}

// takeBackSwap makes the steps of swap backwards, so that a crash leaves only what a crash in swap could.
func (l *Log) takeBackSwap(gone []*segment.Segment, with *Cleaned) error {
	if err := l.dir.Err(); err != nil {
		return err
	}
	for _, s := range slices.Backward(gone) {
		if err := s.Rename(""); err != nil {
			return err
		}
	}
	if with == nil {
		return nil
	}

	// The .swap log is what makes a start complete the replacement, so it goes before its indexes.
	for _, kinds := range [][]string{{segment.LogSuffix}, {segment.IndexSuffix, segment.TimeSuffix, segment.TxnSuffix}} {
		if err := l.dir.fs.SyncDir(l.dirPath()); err != nil {
			return err
		}
		for _, kind := range kinds {
			err := l.dir.fs.Remove(filepath.Join(l.dirPath(), segment.FileName(gone[0].Base(), kind)+segment.SwapSuffix))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	return nil
}

// finish writes and syncs the files of a cleaned segment.
func (c *Cleaned) finish() error {
	if err := c.flush(); err != nil {
		return err
	}
	c.seg.Retire()
	return c.l.sealSegment(c.seg)
}
