// SPDX-License-Identifier: Apache-2.0

package keyindex

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
)

const (
	unfinishedSuffix = ".tmp"
	// A run of up to unsyncedBytes is not synced, but read whole when it is loaded. Thousands of partitions that share little
	// memory write many such runs.
	unsyncedBytes = 64 << 10
)

var allOffsets = Span{0, math.MaxInt64}

// Invalidate durably forgets a range of offsets, with all runs that overlap it. It must succeed before the log gets other
// records there. See also Config.History.
func (x *Index) Invalidate(s Span) error {
	x.naming.lock()
	defer x.naming.unlock()

	x.mu.Lock()
	x.dropLocked(func(p piece) bool { return p.run.extent().overlaps(s) })
	switch {
	case !x.hasTable || s.Next <= x.table.First || s.First > x.table.Next:
	case s.First > x.table.First:
		x.setTableLocked(x.table.below(s.First))
	default:
		x.setTableLocked(table{})
		x.hasTable = false
	}
	x.mu.Unlock()

	// The names count, not the pieces: the index may not be loaded, and obsolete runs may still exist.
	fsys := x.config.Files.FS()
	files, err := fsys.List(x.dir)
	if err != nil {
		return unlessMissing(err)
	}
	for _, file := range files {
		if span, _, ok := parseRunName(file.Name()); ok && span.overlaps(s) {
			if err := x.removeFile(filepath.Join(x.dir, file.Name())); err != nil {
				return err
			}
		}
	}
	return fsys.SyncDir(x.dir) // Earlier removals may not be durable either.
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (x *Index) removeFile(path string) error {
	defer x.config.Files.Forget(path)
	return unlessMissing(x.config.Files.FS().Remove(path))
}

// load chooses the pieces among the runs on disk. A crash may have left the inputs of a merge beside its result.
func (j job) load() error {
	x := j.x
	x.naming.lock()
	defer x.naming.unlock()
	files, err := x.config.Files.FS().List(j.dir)
	if unlessMissing(err) != nil {
		return err
	}

	var runs []*run
	var obsolete []string
	for _, file := range files {
		name, unfinished := strings.CutSuffix(file.Name(), unfinishedSuffix)
		_, serial, ok := parseRunName(name)
		if !ok {
			continue
		}
		x.serial.Store(max(x.serial.Load(), serial))
		if unfinished {
			obsolete = append(obsolete, file.Name())
			continue
		}

		r, err := j.loadRun(name)
		if err == nil {
			runs = append(runs, r)
			continue
		}
		if !mayBeTorn(file, err) {
			j.reportDamaged(name, err)
		}
		if err := j.removeDurably(name); err != nil { // The run might seem to fit again when the log has grown.
			return err
		}
	}

	var pieces []piece
	var next int64
	slices.SortFunc(runs, func(a, b *run) int { return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(b.Next, a.Next)) })
	for _, r := range runs {
		if r.Next <= next {
			obsolete = append(obsolete, r.name)
			continue
		}
		pieces = append(pieces, piece{Span: Span{max(r.First, next), r.Next}, run: r})
		next = r.Next
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	x.pieces, x.obsolete, x.isLoaded = pieces, obsolete, true
	x.mayBeStale.Store(true)
	return nil
}

// mayBeTorn tells whether a power cut explains the error of a run, so that the disk is not to blame.
func mayBeTorn(file fs.DirEntry, err error) bool {
	info, statErr := file.Info()
	return errors.Is(err, errDamaged) && statErr == nil && info.Size() <= unsyncedBytes
}

func (j job) removeDurably(name string) error {
	if err := j.x.removeFile(j.path(name)); err != nil {
		return err
	}
	return j.x.config.Files.FS().SyncDir(j.dir)
}

// loadRun also refuses a run that was copied from another log, or whose log was changed by another program.
func (j job) loadRun(name string) (*run, error) {
	c := &j.x.config
	r, err := readRun(c.Files.FS(), j.path(name), unsyncedBytes)
	if err != nil {
		return nil, err
	}

	epoch := j.source.EpochAt(r.Next - 1)
	switch b := j.source.Bounds(); {
	case r.Topic != c.Topic || r.Partition != c.Partition:
		return nil, errors.New("the run belongs to another partition")
	case int(r.HashBits) != j.indexer.tuning.HashBits:
		return nil, fmt.Errorf("the run has hashes of %d bits", r.HashBits)
	case r.Next > b.End:
		return nil, fmt.Errorf("the run ends at offset %d, and the log at %d", r.Next, b.End)
	case r.Next > b.LocalStart && r.LastEpoch != epoch:
		return nil, fmt.Errorf("the run ends in leader epoch %d, where the log has epoch %d", r.LastEpoch, epoch)
	}
	return r, nil
}

// readRun reads a run's footer, and checks all pages unless the file is larger than checkUpTo.
func readRun(fsys vfs.FS, path string, checkUpTo int64) (*run, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()

	r, err := readFooter(f, filepath.Base(path))
	if err != nil || r.size > checkUpTo {
		return r, err
	}
	return r, r.check(f)
}

// Verify reads every page of the runs in a log's directory, and changes nothing. A broker may be using the log.
func Verify(fsys vfs.FS, logDir string) (runs int, damaged []error, err error) {
	files, err := fsys.List(filepath.Join(logDir, DirName))
	for _, file := range files {
		if _, _, ok := parseRunName(file.Name()); !ok {
			continue
		}
		runs++
		path := filepath.Join(logDir, DirName, file.Name())
		if _, err := readRun(fsys, path, math.MaxInt64); unlessMissing(err) != nil {
			damaged = append(damaged, fmt.Errorf("%s: %w", path, err))
		}
	}
	return runs, damaged, unlessMissing(err)
}

// newRun describes a run that is to be written.
func (j job) newRun(e extent, base, last int64) *run {
	return &run{name: runName(e.Span, j.x.serial.Add(1)), footer: footer{
		Magic: magic, Version: formatVersion, HashBits: uint16(j.indexer.tuning.HashBits),
		Topic: j.x.config.Topic, Partition: j.x.config.Partition, LastEpoch: j.source.EpochAt(e.Next - 1),
		First: e.First, Next: e.Next, Base: base, Last: last, LogBytes: e.logBytes, SparseFrom: e.sparseFrom,
	}}
}

// addRun writes a run of at most that many entries, and makes it part of the index if isValid still holds then.
func (j job) addRun(r *run, entries int64, fill func(*runWriter, vfs.File) error, isValid func() bool) error {
	if !j.source.HasRoom(entries*(leafEntryBytes+1) + pageBytes) {
		return errNoRoom
	}

	err := j.writeUnfinished(r, fill)
	if err == nil {
		err = j.install(r, isValid)
	}
	if err != nil {
		_ = j.x.removeFile(j.path(r.name + unfinishedSuffix)) // Otherwise the next load removes it.
	}
	return err
}

func (j job) writeUnfinished(r *run, fill func(*runWriter, vfs.File) error) error {
	f, err := j.create(r.name + unfinishedSuffix)
	if err != nil {
		return err
	}

	w := newRunWriter(r, f)
	if err = fill(w, f); err == nil {
		err = w.finish()
	}
	if err == nil && r.size > unsyncedBytes {
		err = f.Datasync()
	}
	return cmp.Or(err, f.Close())
}

func (j job) create(name string) (vfs.File, error) {
	fsys, logDir := j.x.config.Files.FS(), filepath.Dir(j.dir)
	f, err := fsys.Create(j.path(name))
	if !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}

	if _, err := fsys.Stat(logDir); err != nil { // The directory of a log that has vanished must not come back empty.
		return nil, err
	}
	if err := fsys.MkdirAll(j.dir); err != nil {
		return nil, err
	}
	if err := fsys.SyncDir(logDir); err != nil {
		return nil, err
	}
	return fsys.Create(j.path(name))
}

func (j job) install(r *run, isValid func() bool) error {
	x, fsys := j.x, j.x.config.Files.FS()
	x.naming.lock()
	defer x.naming.unlock()
	if !isValid() {
		return errOvertaken
	}

	if err := fsys.Rename(j.path(r.name+unfinishedSuffix), j.path(r.name)); err != nil {
		return err
	}
	var err error
	replacesOthers := slices.ContainsFunc(x.snapshot().pieces, func(p piece) bool { return p.overlaps(r.extent().Span) })
	if replacesOthers && r.size > unsyncedBytes {
		err = fsys.SyncDir(j.dir) // A power cut would otherwise be able to take both this run and those that it replaces.
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	x.setPiecesLocked(withRun(x.pieces, r))
	x.Review()
	return err
}

// addTable writes a table as a run.
func (j job) addTable(t *table) error {
	last := t.base
	if t.len() > 0 {
		last = t.offset(t.len() - 1)
	}

	return j.addRun(j.newRun(t.extent, t.base, last), int64(t.len()), func(w *runWriter, _ vfs.File) error {
		for _, e := range t.sorted() {
			if err := w.add(e); err != nil {
				return err
			}
		}
		return nil
	}, j.isCurrent)
}
