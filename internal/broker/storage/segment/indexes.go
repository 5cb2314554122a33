// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"

	"gregor/internal/base/memory"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/index"
	"gregor/internal/protocol/batch"
)

var indexSuffixes = []string{IndexSuffix, TimeSuffix, TxnSuffix}

// loadIndexes brings the ends of the indexes into memory, reading or rebuilding them; wmu
// is held.
func (s *Segment) loadIndexes() error {
	if s.offsets.Load() != nil && s.times.Load() != nil {
		return nil
	}
	size, _ := s.End()
	x, reason := readIndex(s, IndexSuffix, index.LoadOffset)
	t, reason2 := readIndex(s, TimeSuffix, index.LoadTime)
	if reason == "" && size > 0 {
		if e, ok := x.Before(1 << 62); ok && e.Position >= size {
			reason = "it points beyond the end of the segment"
		}
	}
	if reason == "" && reason2 == "" {
		s.offsets.Store(x)
		s.times.Store(t)
		return nil
	}
	_, err := s.rebuildLocked(reason + reason2)
	return err
}

// rewindIndexes prepares the indexes for a truncation at a position and an offset; wmu is held.
func (s *Segment) rewindIndexes(pos, end int64) error {
	if err := s.loadIndexes(); err != nil {
		return err
	}

	opener := func(kind string) index.OpenFile {
		return func(read func(io.ReaderAt) error) error {
			return s.readFileAt(s.Path(kind), func(file vfs.File, _ int64) error { return read(file) })
		}
	}
	rewind := func() error {
		if err := s.offsets.Load().Rewind(opener(IndexSuffix), pos); err != nil {
			return err
		}
		return s.times.Load().Rewind(opener(TimeSuffix), end)
	}
	invalid := rewind()
	if invalid == nil {
		return nil
	}

	if _, err := s.rebuildLocked(invalid.Error()); err != nil {
		return err
	}
	return rewind()
}

// readFileAt calls read with an index file and its size.
func (s *Segment) readFileAt(path string, read func(file vfs.File, size int64) error) error {
	file, err := s.cfg.Files.fs.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()

	size, err := file.Size()
	if err != nil {
		return err
	}
	return read(file, size)
}

func readIndex[T any](s *Segment, kind string, load func(file io.ReaderAt, size, base int64) (T, error)) (t T, reason string) {
	err := s.readFileAt(s.Path(kind), func(file vfs.File, size int64) (err error) {
		t, err = load(file, size, s.base)
		return err
	})
	if err != nil {
		return t, err.Error()
	}
	return t, ""
}

// Activate makes an opened segment ready for appends: the ends of its indexes are brought
// into memory, and its transaction index.
func (s *Segment) Activate() error {
	s.wmu.Lock()
	defer s.wmu.Unlock()
	if err := s.loadIndexes(); err != nil {
		return err
	}
	ts, err := s.Aborted()
	if err != nil {
		return err
	}
	s.SetAborted(ts)
	s.active = true
	s.shrinkIndexesLocked()
	return nil
}

// Retire says that there will be no more appends, so that Seal may follow.
func (s *Segment) Retire() {
	s.wmu.Lock()
	s.active = false
	s.wmu.Unlock()
}

// WriteIndexes writes the indexes in memory to their files, and syncs them
// when sync. The time index ends with the segment's largest timestamp.
func (s *Segment) WriteIndexes(sync bool) error {
	s.wmu.Lock()
	defer s.wmu.Unlock()
	return s.writeIndexesLocked(sync)
}

func (s *Segment) writeIndexesLocked(sync bool) error {
	x, t := s.offsets.Load(), s.times.Load()
	if x != nil {
		if err := s.writeEnd(IndexSuffix, x.AppendTo(nil), x.FiledBytes(), sync); err != nil {
			return err
		}
	}
	if t != nil {
		latest := s.MaxTime()
		t.Append(latest.Timestamp, latest.Offset)
		if err := s.writeEnd(TimeSuffix, t.AppendTo(nil), t.FiledBytes(), sync); err != nil {
			return err
		}
	}
	return s.writeAbortedLocked(func(content []byte) error { return s.writeEnd(TxnSuffix, content, 0, sync) })
}

// writeEnd replaces an index file from a position on. It needs no atomic replacement: what a
// crash leaves is rebuilt, because the recovery point moves past the segment
// only after this.
func (s *Segment) writeEnd(kind string, b []byte, at int64, sync bool) error {
	f, err := s.openForWriting(kind)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(b, at); err == nil {
		err = f.Truncate(at + int64(len(b)))
	}
	if err == nil && sync {
		err = f.Sync()
	}
	err = cmp.Or(err, f.Close())
	return err
}

func (s *Segment) openForWriting(kind string) (vfs.File, error) {
	fsys, path := s.cfg.Files.fs, s.Path(kind)
	f, err := fsys.OpenRW(path)
	if errors.Is(err, fs.ErrNotExist) {
		s.cfg.Files.Forget(path) // A removed file of that name may still be open.
		return fsys.Create(path)
	}
	return f, err
}

// Rebuild reads the whole segment, recreates its offset and time index, and
// notes what is damaged.
func (s *Segment) Rebuild(reason string) error {
	s.wmu.Lock()
	defer s.wmu.Unlock()
	written, err := s.rebuildLocked(reason)
	if written {
		s.offsets.Store(nil)
		s.times.Store(nil)
	}
	return err
}

// indexBytes bounds the memory for the whole indexes of size bytes of batches, with room for the growth of their slices.
func (s *Segment) indexBytes(size int64) int64 {
	entries := size / int64(max(s.cfg.IndexInterval, batch.HeaderSize))
	return 2 * entries * (index.OffsetEntrySize + index.TimeEntrySize)
}

// rebuildLocked leaves the indexes in memory. If they were in their files before, written tells that they are there again.
//
// The files of a sealed segment are not written during the scan. After a kill, a part of the time index would pass for all of it,
// and the segment would seem older than it is.
func (s *Segment) rebuildLocked(reason string) (written bool, _ error) {
	old := s.offsets.Load()
	if old == nil {
		size, _ := s.End()
		release, err := memory.Process().Reserve(context.Background(), memory.Indexes, s.indexBytes(size))
		if err != nil {
			return false, err
		}
		defer release()
	}

	if err := s.scanAgain(reason, old != nil && old.FiledBytes() > 0); err != nil {
		return false, err
	}
	// If the files cannot be written, the indexes stay in memory until the next start.
	written = old == nil && s.writeRebuiltLocked() == nil
	s.cfg.Files.Forget(s.Path(IndexSuffix))
	return written, nil
}

// writeRebuiltLocked replaces the index files of a segment that recovery may no longer read. Its last time entry is taken for the
// largest timestamp, by searches and by retention. So the time index gets its name only when it is whole and synced.
// A part of the offset index only makes reads slower.
func (s *Segment) writeRebuiltLocked() error {
	if err := s.writeEnd(IndexSuffix, s.offsets.Load().AppendTo(nil), 0, false); err != nil {
		return err
	}

	times, latest := s.times.Load(), s.MaxTime()
	times.Append(latest.Timestamp, latest.Offset)
	return s.replaceIndex(TimeSuffix, times.AppendTo(nil))
}

// replaceIndex gives an index file its name only when it is whole and synced; wmu is held.
func (s *Segment) replaceIndex(kind string, content []byte) error {
	fsys := s.cfg.Files.fs
	if err := s.writeEnd(kind+RebuiltSuffix, content, 0, true); err != nil {
		_ = fsys.Remove(s.Path(kind + RebuiltSuffix)) // Otherwise a start removes it.
		return err
	}

	// Without the lock, compaction could give the name to another segment in between.
	s.mu.Lock()
	defer s.mu.Unlock()
	return fsys.Rename(s.pathLocked(kind+RebuiltSuffix), s.pathLocked(kind))
}

// beginsWithoutTime tells whether the first batch has no timestamp, so that an empty time index may be right.
func (s *Segment) beginsWithoutTime() bool {
	header := make(batch.View, batch.HeaderSize)
	err := s.readFileAt(s.Path(LogSuffix), func(file vfs.File, _ int64) error {
		_, err := file.ReadAt(header, 0)
		return err
	})
	return err == nil && header.MaxTimestamp() <= 0
}

func (s *Segment) scanAgain(reason string, spill bool) error {
	h, err := s.File()
	if err != nil {
		return err
	}
	defer h.Release()
	if err := h.endTail(); err != nil { // What follows vouches for the file.
		return err
	}

	size, next := s.End()
	known := s.Damages()
	if next <= s.base {
		next = math.MaxInt64 // not known yet
	}
	r, err := s.recoverLocked(h, scan{size: size, maxNext: next, durable: math.MaxInt64, kept: math.MaxInt64, spill: spill})
	if err != nil {
		return err
	}
	if next == math.MaxInt64 {
		next = r.Next
	}

	s.mu.Lock()
	s.size = size
	if s.next < next {
		s.next = next // the end is damaged; offsets are not given twice
	}
	s.mu.Unlock()

	if len(r.Damage) > 0 {
		if last := r.Damage[len(r.Damage)-1]; last.Next < 0 {
			last.Next = next
		}
	} else if s.cfg.Hooks.Rebuilt != nil {
		s.cfg.Hooks.Rebuilt(s.Path(IndexSuffix), reason)
	}
	for _, d := range r.Damage {
		if s.cfg.Hooks.Damaged != nil && !sameHole(known, d) {
			s.cfg.Hooks.Damaged(d)
		}
	}
	return s.noteShortFile(h, r.Damage)
}
