// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
)

// Records that a follower has to truncate are copied to a directory beside its segments first:
//
//	gregor-truncated/100-999-epoch-3/00000000000000000100.log   offsets 100 to 999 were committed
//	gregor-truncated/unconfirmed/00000000000000000100.log       it is not known whether they were
//
// The files have the format of segments. Nothing reads them, and only the operator removes those
// of committed records.
const (
	truncatedName     = "gregor-truncated"
	committedPattern  = "%d-%d-epoch-%d"
	unconfirmedName   = "unconfirmed"
	incompleteName    = "incomplete"
	truncatedReadSize = 1 << 20
)

// TruncatedRecords are committed records, of offsets [First, Next), that were removed from the
// log and are kept in the directory Path.
type TruncatedRecords struct {
	First, Next int64
	Path        string
}

// KeepCommitted durably copies the batches from offset first to the log's end, which are about
// to be truncated, and of which those below next were committed. A second call for the same
// records copies nothing. Nothing may be appended meanwhile.
func (l *Log) KeepCommitted(first, next int64) (TruncatedRecords, error) {
	parent := filepath.Join(l.dirPath(), truncatedName)
	name := fmt.Sprintf(committedPattern, first, next-1, l.LatestEpoch())
	kept := TruncatedRecords{First: first, Next: next, Path: filepath.Join(parent, name)}
	return kept, l.keepDurably(kept.Path, first, func(f vfs.File) error { return l.writeTail(first, f) })
}

// CopyTruncatedFrom gives a future log the committed records that the log which it replaces has kept. Promote calls it too, but an
// earlier call keeps producers from waiting for a large copy.
func (l *Log) CopyTruncatedFrom(old *Log) error {
	kept, err := old.Truncated()
	if err != nil {
		return err
	}

	for _, r := range kept {
		from := filepath.Join(r.Path, segment.FileName(r.First, segment.LogSuffix))
		err := readInPieces(old.dir.fs, from, func(file io.ReaderAt, size int64) error {
			return l.keepDurably(filepath.Join(l.dirPath(), truncatedName, filepath.Base(r.Path)), r.First, func(f vfs.File) error {
				if _, err := io.Copy(io.NewOffsetWriter(f, 0), io.NewSectionReader(file, 0, size)); err != nil {
					return err
				}
				return f.Sync()
			})
		})
		if vfs.IsNoSpace(err) { // Any other error may be that of the old disk, and must not take this one offline.
			return l.ioError(err)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // The operator may remove a copy at any time.
			return err
		}
	}
	return nil
}

// keepDurably is createCopy for committed records. It writes nothing if the directory path exists.
func (l *Log) keepDurably(path string, first int64, write func(vfs.File) error) error {
	if _, err := l.dir.fs.Stat(path); err != nil {
		if err := l.createCopy(path, first, write); err != nil {
			return err
		}
	}
	for _, dir := range []string{path, filepath.Dir(path), l.dirPath()} {
		if err := l.dir.fs.SyncDir(dir); err != nil {
			return err
		}
	}
	return nil
}

// KeepUnconfirmed copies the batches from offset first to the log's end, which are about to be
// truncated, in the place of the last such copy.
func (l *Log) KeepUnconfirmed(first int64) error {
	path := filepath.Join(l.dirPath(), truncatedName, unconfirmedName)
	if err := l.dir.fs.RemoveAll(path); err != nil {
		return err
	}
	return l.createCopy(path, first, func(f vfs.File) error { return l.writeTail(first, f) })
}

// createCopy creates the directory path with a segment file, which write fills with the batches from
// offset first on and syncs. The directory gets its name only when the copy is complete.
func (l *Log) createCopy(path string, first int64, write func(vfs.File) error) error {
	fsys := l.dir.fs
	incomplete := filepath.Join(filepath.Dir(path), incompleteName)
	if err := fsys.RemoveAll(incomplete); err != nil {
		return err
	}
	if err := fsys.MkdirAll(incomplete); err != nil {
		return err
	}
	f, err := fsys.Create(filepath.Join(incomplete, segment.FileName(first, segment.LogSuffix)))
	if err != nil {
		return err
	}
	if err := errors.Join(write(f), f.Close()); err != nil {
		return errors.Join(err, fsys.RemoveAll(incomplete))
	}
	return fsys.Rename(incomplete, path)
}

// writeTail writes the undamaged batches from offset from on to f, and syncs it.
func (l *Log) writeTail(from int64, f vfs.File) error {
	out := io.NewOffsetWriter(f, 0)
	for from < l.End() {
		s, err := l.Read(max(from, l.Start()), math.MaxInt64, truncatedReadSize, true)
		if damage, ok := errors.AsType[*CorruptError](err); ok {
			if damage.Next <= from {
				break // The damage reaches to the end of the log.
			}
			from = damage.Next
			continue
		}
		if err != nil {
			return err
		}
		if s.N == 0 {
			break
		}
		if err := writeSlice(out, s); err != nil {
			return err
		}
		from = s.Next
	}
	return f.Sync()
}

// writeSlice writes s to w, and releases it.
func writeSlice(w io.Writer, s Slice) error {
	if s.Release != nil {
		defer s.Release()
	}
	if s.Bytes != nil {
		_, err := w.Write(s.Bytes)
		return err
	}
	_, err := io.CopyN(w, io.NewSectionReader(s.File, s.Off, int64(s.N)), int64(s.N))
	return err
}

// Truncated lists the copies that KeepCommitted has made and that still exist. It reads a directory.
func (l *Log) Truncated() ([]TruncatedRecords, error) {
	parent := filepath.Join(l.dirPath(), truncatedName)
	entries, err := l.dir.fs.List(parent)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var kept []TruncatedRecords
	for _, e := range entries {
		var first, last, epoch int64
		if _, err := fmt.Sscanf(e.Name(), committedPattern, &first, &last, &epoch); err == nil {
			kept = append(kept, TruncatedRecords{First: first, Next: last + 1, Path: filepath.Join(parent, e.Name())})
		}
	}
	return kept, nil
}

// NoteHighWatermark writes the high watermark to the log's durable point, without a sync. A commit
// does that too, but the high watermark passes the last records only after their commit. Without
// this call a log that was idle when its process was killed would not know that they are committed.
func (l *Log) NoteHighWatermark() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	pt, known := l.dir.durablePoints.Lookup(l.key())
	hw := min(l.hw.Load(), pt.Durable)
	if !known || hw <= pt.HighWatermark || l.commits.truncating || l.usable() != nil {
		return nil
	}
	pt.HighWatermark = hw
	return l.ioError(l.dir.durablePoints.Set(l.key(), pt, false))
}
