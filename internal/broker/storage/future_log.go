// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/epoch"
)

// A log that moves to another directory is copied there first, under a temporary name, and
// replaces the old one in the end:
//
//	/a/t-0/                      the log               /a/t-0.<32 hex>-delete/
//	/b/t-0.<32 hex>-future/      its future    ─►      /b/t-0/   the log
//
// The two directories may be on two disks, so the two renames are not atomic, and a crash in
// between leaves two logs of one name. The file gregor-moves in each decides which one counts: it
// holds the number of times that the log has moved, in decimal, then a line break; a missing file
// means 0. The log with the higher number counts. The number is synced in the future log before
// that is renamed. If a promotion fails half way, the old log gets a number above both before it
// is used again. So the numbers also identify an outdated log on a disk that was missing for some
// time.
const movesName = "gregor-moves"

// future is a log that is being moved to this directory.
type future struct {
	path string
	log  *Log // nil: found at start, not opened yet
}

// parseFutureDir reads "topic-partition.<32 hex digits>-future".
func parseFutureDir(s string) (Name, bool) {
	s, ok := strings.CutSuffix(s, futureSuffix)
	i := strings.LastIndexByte(s, '.')
	if !ok || i < 0 || len(s)-i-1 != 32 || strings.Trim(s[i+1:], "0123456789abcdef") != "" {
		return Name{}, false
	}
	return parseLogDir(s[:i])
}

// addFuture notes a future log that was found at the start. A second one of the same name belongs
// to a cancelled move, and is deleted.
func (d *Dir) addFuture(n Name, base string) {
	path := filepath.Join(d.path, base)
	if d.logs.futures[n] != nil {
		d.maintenance.removeLater(path, time.Now())
		return
	}
	d.logs.futures[n] = &future{path: path}
}

// Futures lists the logs that are being moved to this directory.
func (d *Dir) Futures() []Name {
	d.logs.mu.Lock()
	defer d.logs.mu.Unlock()
	names := make([]Name, 0, len(d.logs.futures))
	for n := range d.logs.futures {
		names = append(names, n)
	}
	slices.SortFunc(names, compareNames)
	return names
}

func (d *Dir) isFuture(l *Log) bool {
	d.logs.mu.Lock()
	defer d.logs.mu.Unlock()
	f := d.logs.futures[l.name]
	return f != nil && f.log == l
}

// OpenFuture opens the log that is to become n, or makes it. It is appended to
// with the origin Replication, and used by one goroutine.
func (d *Dir) OpenFuture(n Name, id [16]byte, c LogConfig) (*Log, error) {
	if err := d.Err(); err != nil {
		return nil, err
	}
	d.logs.mu.Lock()
	f := d.logs.futures[n]
	here := d.logs.hasLocked(n)
	closing := d.logs.closing
	d.logs.mu.Unlock()
	switch {
	case closing:
		return nil, ErrClosed
	case here:
		return nil, fmt.Errorf("move %s to %s: %w: the log exists there", n, d.path, fs.ErrExist)
	case f != nil && f.log != nil:
		return f.log, nil
	}
	l := d.newLog(n, id, c)
	l.move.isFuture = true
	var err error
	if f != nil {
		l.path = f.path
		if err = d.checkTopicID(l); err == nil {
			err = l.ensureOpen()
		}
	} else {
		uuid := randomID()
		l.path = filepath.Join(d.path, fmt.Sprintf("%s.%x%s", n, uuid, futureSuffix))
		err = l.create()
	}
	if err != nil {
		l.memory.uncount()
		return nil, fmt.Errorf("open future log %s: %w", n, l.ioError(err))
	}
	d.logs.mu.Lock()
	defer d.logs.mu.Unlock()
	d.logs.futures[n], d.logs.sorted = &future{l.path, l}, nil
	return l, nil
}

// copyFlushBytes is how much of a future log is copied between two flushes, at least. The flushes
// bound what is unwritten where pieces have no effect: in small segments, and on some systems.
const copyFlushBytes = 4 << 20

// moveState is a log's part in a move between directories.
type moveState struct {
	// isFuture is set while the log is the copy that the move makes. Log.mu guards it.
	isFuture bool
	// copied is used only by the move's goroutine.
	copied copyProgress
}

// copyProgress is how much of a future log the disk has got.
type copyProgress struct {
	written   logEnd
	unflushed int
}

// WriteCopied follows the append of that many bytes to a future log, and keeps the copy at the pace
// of its disk. One flush of a whole segment would hold up the directory for seconds.
func (l *Log) WriteCopied(bytes int) error {
	segs := *l.segs.Load()
	active, before := segs[len(segs)-1], l.move.copied.written
	written, err := l.writeSegment(active, before)
	l.move.copied = copyProgress{written: written, unflushed: l.move.copied.unflushed + bytes}

	// The other logs wait for a flush, so it comes right after a piece or a roll, when little is unwritten.
	if err != nil || written == before || l.move.copied.unflushed < copyFlushBytes {
		return err
	}
	written.size, _ = active.End()
	l.move.copied = copyProgress{written: written}
	return l.Flush()
}

// DropFuture deletes a future log, because the move was cancelled.
func (d *Dir) DropFuture(n Name) error {
	d.logs.mu.Lock()
	f := d.logs.futures[n]
	delete(d.logs.futures, n)
	d.logs.sorted = nil
	d.logs.mu.Unlock()
	if f == nil {
		return nil
	}
	if err := d.Err(); err != nil {
		return err // it stays, for the next start
	}
	to := filepath.Join(d.path, deletedDirName(n))
	if f.log != nil {
		f.log.remove()
	}
	if err := d.renameLog(f.log, f.path, to); err != nil {
		return err
	}
	d.maintenance.removeLater(to, time.Now())
	return nil
}

// Promote replaces old by a future log, which must hold all records of old durably. It copies the
// epochs, producers and offsets first, and then renames the directory. Nothing may be appended to
// old meanwhile. If it returns nil, old is to be deleted; otherwise old stays in use, and the
// move may be tried again or cancelled.
func (l *Log) Promote(old *Log) error {
	d := l.dir
	if err := old.usable(); err != nil {
		return err
	}
	// If the copy was complete before a clean stop, nothing has loaded the producers and the history of old since.
	if err := old.ensureOpen(); err != nil {
		return err
	}
	if l.End() != old.End() || l.Flushed() != l.End() {
		return fmt.Errorf("%w: future log of %s ends at %d, flushed %d; the log at %d", ErrInvalidBatch, l.name, l.End(), l.Flushed(), old.End())
	}
	if err := l.copyStateFrom(old); err != nil {
		return l.ioError(err)
	}
	moves, err := readMoves(old.dir.fs, old.dirPath())
	if err != nil {
		return err
	}
	// Without its topic id the log would not count, whatever its number.
	if err := d.syncFile(filepath.Join(l.dirPath(), partitionMetaName)); err != nil {
		return l.ioError(err)
	}
	if err := writeMoves(d.fs, l.dirPath(), moves+1); err != nil { // syncs the names as well
		return l.ioError(err)
	}
	if err := l.renameToFinal(); err != nil {
		// It is not known whether the rename is on the disk. The old log must be the one that
		// counts before anything is appended to it.
		if werr := writeMoves(old.dir.fs, old.dirPath(), moves+2); werr != nil {
			old.dir.fail(fmt.Errorf("move %s: %w", l.name, werr))
		}
		return err
	}
	return nil
}

// copyStateFrom copies the state that cannot be derived from the records: epochs without records,
// producers whose records are deleted, the log start offset, the high watermark.
func (l *Log) copyStateFrom(old *Log) error {
	if err := l.IncrementStart(old.Start()); err != nil {
		return err
	}
	if err := l.copySideFilesFrom(old); err != nil {
		return err
	}

	// No other code holds the locks of two logs.
	old.mu.Lock()
	l.mu.Lock()
	l.producers.CopyFrom(old.producers)
	entries := old.epochs.Entries()
	hw := old.hw.Load()
	old.mu.Unlock()

	if !slices.Equal(entries, l.epochs.Entries()) {
		l.epochs.Clear()
		for _, e := range entries {
			l.epochs.Assign(e.Epoch, e.Start)
		}
		l.epochsFile.listChanged()
	}
	l.hw.Store(max(min(hw, l.end.Load()), l.start.Load()))
	l.producers.Committed(l.hw.Load())
	l.noteUnstableLocked()
	snapshot := l.producers.Freeze(l.tiering.snapshotsAllBatches())
	l.mu.Unlock()
	defer snapshot.Release()

	if err := l.writeSnapshot(l.End(), snapshot.WriteSnapshot); err != nil {
		return err
	}
	if err := l.writeEpochs(true); err != nil {
		return err
	}

	l.mu.Lock()
	pt := l.durablePointLocked(l.flushed.Load())
	l.mu.Unlock()
	return l.dir.durablePoints.Set(l.key(), pt, true)
}

// copySideFilesFrom copies the small files that the copy of the batches has not made. side_files_test.go has a row for each file.
func (l *Log) copySideFilesFrom(old *Log) error {
	l.expiry.copyTimelineFrom(old)
	return errors.Join(
		l.NoteCompacted(old.CompactedBelow()),
		l.repairs.lost.copyFrom(old),
		cover(l.repairs.recompact, old.repairs.recompact.get()),
		cover(l.repairs.unreplayed, old.repairs.unreplayed.get()),
		cover(newPersistedRange(l, takenOverName), newPersistedRange(old, takenOverName).get()),
		NewGapRepair(l).Inherit(NewGapRepair(old)),
		l.CopyTruncatedFrom(old),
	)
}

// renameToFinal renames a future log to the log, durably.
func (l *Log) renameToFinal() error {
	d := l.dir
	if err := d.awaitNameUnused(l.name); err != nil {
		return l.ioError(err)
	}
	d.maintenance.sealing.lock() // nothing else may write into the directory
	defer d.maintenance.sealing.unlock()
	l.epochsFile.writing.lock()
	defer l.epochsFile.writing.unlock()
	d.logs.mu.Lock()
	taken := d.logs.hasLocked(l.name) || d.logs.futures[l.name] == nil
	closing := d.logs.closing
	d.logs.mu.Unlock()
	switch {
	case closing:
		return ErrClosed
	case taken:
		return fmt.Errorf("move %s to %s: %w", l.name, d.path, fs.ErrExist)
	}
	if err := d.checkName(l.name); err != nil {
		return err
	}
	if err := d.renameLog(l, l.dirPath(), filepath.Join(d.path, l.name.String())); err != nil {
		return err
	}
	if err := d.fs.SyncDir(d.path); err != nil {
		d.fail(fmt.Errorf("sync %s: %w", d.path, err))
		return d.Err()
	}
	l.mu.Lock()
	l.move.isFuture = false
	l.mu.Unlock()
	d.logs.mu.Lock()
	defer d.logs.mu.Unlock()
	delete(d.logs.futures, l.name)
	d.logs.open[l.name], d.logs.sorted = l, nil
	return nil
}

// Moves returns how often the log on disk has moved between directories: of two logs of one name,
// the one with the higher number counts.
func (d *Dir) Moves(n Name) (int64, error) {
	return readMoves(d.fs, filepath.Join(d.path, n.String()))
}

func readMoves(fsys vfs.FS, logDir string) (int64, error) {
	b, err := vfs.ReadFile(fsys, filepath.Join(logDir, movesName))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return parseMoves(b)
}

func parseMoves(b []byte) (int64, error) {
	n, err := strconv.ParseInt(string(bytes.TrimSuffix(b, []byte("\n"))), 10, 64)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("%s: %.40q is not a number of moves", movesName, b)
	}
	return n, nil
}

func writeMoves(fsys vfs.FS, logDir string, n int64) error {
	return vfs.WriteFileAtomic(fsys, filepath.Join(logDir, movesName), fmt.Appendf(nil, "%d\n", n))
}

// Epochs lists the leader epochs of the log.
func (l *Log) Epochs() []epoch.Entry { return l.epochs.Entries() }
