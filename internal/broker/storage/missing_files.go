// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
)

// If a file is deleted, or a directory renamed or unmounted, while the process has it open,
// writes to it still succeed, and are lost. So each log directory checks every second whether
// the files that it writes still exist under their names. That costs one stat for
// meta.properties and one for each log that has grown since the last check; of the other logs
// only some are checked, in turn. The first missing file takes the directory offline, as a failed write
// does.
//
// Differs from Kafka, which notices that only when it creates the next segment.

const (
	watchEvery       = time.Second
	idleLogsPerCheck = 50 // logs that are checked in turn, whether they have grown or not
	// The sizes of n logs are added up every n/logsMeasuredPerCheck checks, and at each check while the disk is full.
	logsMeasuredPerCheck = 1000
)

// watcher identifies the directory as it was when it was opened. After that only the watcher's
// goroutine uses it.
type watcher struct {
	meta, lock fs.FileInfo
	suspects   chan *Log // logs in which an operation did not find a file
	next       int       // index of the log that was last checked in turn
	unmeasured int       // grows by logsMeasuredPerCheck until the sizes are added up
}

// remember notes the identity of the directory.
func (w *watcher) remember(d *Dir) (err error) {
	if w.meta, err = d.fs.Stat(filepath.Join(d.path, metaPropertiesName)); err != nil {
		return err
	}
	w.lock, err = d.fs.Stat(filepath.Join(d.path, lockName))
	return err
}

// watch is the goroutine that checks for missing files and free space; quit ends it.
func (d *Dir) watch() {
	defer d.goroutines.running.Done()
	tick := time.NewTicker(d.cfg.WatchInterval)
	defer tick.Stop()
	for d.Err() == nil {
		select {
		case <-d.goroutines.quit:
			return
		case l := <-d.watcher.suspects:
			d.failIfMissing(l)
		case now := <-tick.C:
			d.checkFiles(now)
		}
	}
}

// checkFiles checks whether files are missing, and whether a full disk has free space again.
func (d *Dir) checkFiles(now time.Time) {
	if err := d.pathChanged(); err != nil {
		d.fail(err)
		return
	}
	if d.journal.disk != nil {
		if err := d.journal.disk.watch(); err != nil {
			d.fail(err)
			return
		}
	}
	if path := d.missingJournalFile(); path != "" {
		d.fail(fmt.Errorf("%s was removed or renamed while in use", path))
		return
	}
	for _, l := range d.busy.all() {
		if end := l.end.Load(); end != l.watchedEnd && !l.closed.Load() {
			l.watchedEnd = end
			d.checkFile(l, l.someFile(true))
		}
	}
	w, logs := &d.watcher, d.openLogs()
	for range min(idleLogsPerCheck, len(logs)) {
		w.next = (w.next + 1) % len(logs)
		d.checkFile(logs[w.next], logs[w.next].someFile(false))
	}
	w.unmeasured += logsMeasuredPerCheck
	if w.unmeasured < len(logs) && !d.space.full.Load() {
		return
	}
	var segment, held int64
	for _, l := range logs {
		segment, held = max(segment, l.cfg.Load().SegmentBytes), held+l.size.Load()
	}
	w.unmeasured = 0
	d.space.logBytes.Store(held)
	if d.space.full.Load() {
		d.space.check(segment, 0, now)
	}
}

// missingJournalFile returns the path of a file that the journal uses and that does not exist, or "".
// A journal that shrinks stops listing a file before it removes that file, and a journal that grows
// lists a file after it has created the file. So a missing file is looked up in the list once more.
func (d *Dir) missingJournalFile() string {
	isMissing := func(path string) bool {
		_, err := d.fs.Stat(path)
		return errors.Is(err, fs.ErrNotExist)
	}
	for _, path := range d.journal.paths() {
		if isMissing(path) && slices.Contains(d.journal.paths(), path) && isMissing(path) {
			return path
		}
	}
	return ""
}

func (d *Dir) checkFile(l *Log, path string) {
	if _, err := d.fs.Stat(path); errors.Is(err, fs.ErrNotExist) {
		d.failIfMissing(l)
	}
}

// pathChanged returns an error if the directory's path does not lead to it any more. Errors other
// than a missing file are ignored: the next write reports them.
func (d *Dir) pathChanged() error {
	w := &d.watcher
	path := filepath.Join(d.path, metaPropertiesName)
	meta, err := d.fs.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("the directory was removed, renamed or unmounted while in use: %w", err)
	case err != nil || vfs.SameFile(w.meta, meta):
		return nil //nolint:nilerr // the next write reports it
	}
	// The file was replaced, or it is another directory.
	lock, err := d.fs.Stat(filepath.Join(d.path, lockName))
	if err == nil && vfs.SameFile(w.lock, lock) {
		w.meta = meta
		return nil
	}
	return errors.New("another directory has its path now: it was renamed, unmounted or covered by a mount while in use")
}

// someFile returns the path of the active segment, or of a random one; if the log's files are not
// open, that of its directory.
func (l *Log) someFile(newest bool) string {
	segs := *l.segs.Load()
	switch {
	case len(segs) == 0:
		return l.dirPath()
	case newest:
		return segs[len(segs)-1].Path(segment.LogSuffix)
	}
	return segs[rand.IntN(len(segs))].Path(segment.LogSuffix)
}

// suspect asks the watcher to check a log in which a file was not found. It may be called with the
// log's lock held.
func (d *Dir) suspect(l *Log) {
	select {
	case d.watcher.suspects <- l:
	default: // the queue is full; the watcher finds this log later
	}
}

// failIfMissing takes the directory offline if a file of the log is missing that this process did
// not remove or rename.
func (d *Dir) failIfMissing(l *Log) {
	if path := l.missingFile(); path != "" {
		d.fail(fmt.Errorf("%s was removed or renamed while in use", path))
	}
}

// missingFile returns the path of a file of the log that does not exist, or "".
func (l *Log) missingFile() string {
	l.mu.Lock() // keeps the directory's name and the list of segments as they are
	defer l.mu.Unlock()
	gone := func(path string) bool {
		_, err := l.dir.fs.Stat(path)
		return errors.Is(err, fs.ErrNotExist) && !l.closed.Load()
	}
	if gone(l.path) {
		return l.path
	}
	for _, s := range *l.segs.Load() {
		path := s.Path(segment.LogSuffix)
		if strings.HasSuffix(path, segment.DeletedSuffix) {
			continue // it is being replaced by a cleaned segment
		}
		// Its suffix may change meanwhile, and change back.
		if gone(path) && s.Path(segment.LogSuffix) == path && gone(path) {
			return path
		}
	}
	return ""
}
