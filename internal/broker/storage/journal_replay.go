// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/storage/journal"
	"gregor/internal/broker/storage/points"
	"gregor/internal/broker/storage/segment"
)

// JournalName is the name of the journal's directory.
//
// A directory has a journal from some time after its start until its next clean stop. Meanwhile no program
// that would ignore the journal may open it: Kafka refuses the journal's directory, and a Gregor without
// journals refuses the mark in meta.properties, which is durable before the first entry is written.
const JournalName = "gregor-journal"

func (d *Dir) journalPath() string { return filepath.Join(d.path, JournalName) }

// createJournal makes an empty journal, in place of one that has no live entries.
func (d *Dir) createJournal() (*journal.Journal, error) {
	if d.journal.disk != nil {
		return d.createBoundJournal()
	}

	files, err := journal.Create(d.fs, d.journalPath(), d.ID())
	if err != nil {
		return nil, err
	}
	if err := d.markJournal(innerJournal); err != nil {
		return nil, errors.Join(err, files.Close())
	}
	d.journal.setFiles(files)
	return files, nil
}

// removeJournal ends a clean stop's use of the journal. The logs are synced, and the goroutines have ended.
func (d *Dir) removeJournal() error {
	if d.journal.files == nil && d.journal.refused < commitsBeforeJournal && d.meta.journal == noJournal {
		return nil // Its creation was never begun.
	}
	if d.journal.files != nil {
		if err := d.checkpoint(); err != nil {
			return err
		}
	}
	return d.dropJournal()
}

// dropJournal removes a journal without live entries, with its mark and its binding.
func (d *Dir) dropJournal() error {
	d.journal.close()
	if d.journal.disk != nil {
		d.journal.disk.closeTracker()
		if err := d.releaseCurrentBinding(); err != nil {
			return err
		}
	}

	if err := d.markJournal(noJournal); err != nil {
		return err
	}
	if err := d.discardUnmarkedBinding(); err != nil {
		return err
	}
	return journal.Remove(d.fs, d.journalPath())
}

// closeJournal writes nothing.
func (d *Dir) closeJournal() {
	d.journal.close()
	if d.journal.disk != nil {
		d.journal.disk.close()
	}
}

// openJournal replays the journal of the last process, wherever that was, and prepares the place that is configured now.
func (d *Dir) openJournal() error {
	if err := d.replayJournal(); err != nil {
		return err
	}

	// A mark that is still right stays, because a full disk could not take a new meta.properties.
	if d.meta.journal != noJournal && (d.meta.journal == boundJournal) != d.wantsJournalDisk() {
		if err := d.dropJournal(); err != nil {
			return err
		}
	}
	if !d.wantsJournalDisk() {
		return nil
	}
	if err := d.openJournalDisk(); err != nil {
		return fmt.Errorf("gregor.journal.dir: %w", err)
	}
	return nil
}

// replayJournal makes everything durable in its own place that the last process has left in its journal. It runs
// before any log is opened, after a kill too: a page whose write-back has failed looks clean.
func (d *Dir) replayJournal() error {
	if d.meta.journal == boundJournal {
		return d.replayBoundJournal()
	}
	if err := d.discardUnmarkedBinding(); err != nil {
		return err
	}
	if d.meta.journal == noJournal {
		return d.discardUnmarkedJournal()
	}

	found, err := d.replayMakingSpace(d.journalPath(), 0)
	if errors.Is(err, journal.ErrNoHead) {
		return d.setJournalAside("it has no valid head")
	}
	if vfs.IsNoSpace(err) {
		return fmt.Errorf("replay %s: %w; free some space and start again", d.journalPath(), err)
	}
	if err != nil {
		return fmt.Errorf("replay %s: %w; if the disk cannot be repaired, move the journal away to start without its records",
			d.journalPath(), err)
	}
	if len(found.Damage) > 0 {
		d.boot.noteJournalDamaged()
	}
	for _, damage := range found.Damage {
		d.cfg.Events.journalDamaged(d.journalPath(), damage)
	}
	_, err = d.createJournal()
	return err
}

// discardUnmarkedJournal removes what a crash during the creation or removal of a journal has left. Live entries
// without the mark are never replayed, because another program may have changed the logs.
func (d *Dir) discardUnmarkedJournal() error {
	if _, err := d.fs.Stat(d.journalPath()); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	hasRecords, err := d.journalMayHaveRecords(d.journalPath())
	if err != nil {
		return err
	}
	if hasRecords {
		return d.setJournalAside(metaPropertiesName + " does not say that there is one")
	}

	// The removal of the mark may be in the page cache only.
	if err := d.fs.SyncDir(d.path); err != nil {
		return err
	}
	return journal.Remove(d.fs, d.journalPath())
}

func (d *Dir) journalMayHaveRecords(path string) (bool, error) {
	hasFiles, err := journal.HasFiles(d.fs, path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}

	found, err := journal.Replay(d.fs, path, d.ID(), func(journal.Entry) error { return nil })
	if errors.Is(err, journal.ErrNoHead) {
		return hasFiles, nil
	}
	return found.Commits > 0, err
}

// setJournalAside reports a journal that cannot be used, and keeps its files under another name.
func (d *Dir) setJournalAside(reason string) error {
	d.lastStop.sameBoot = false // Records may be missing without a trace, as after a power cut.
	if err := d.unreported.add(finding{everyLog, lostEnd}); err != nil {
		return err
	}
	d.boot.noteJournalDamaged()
	aside, err := d.unusedName(d.journalPath() + ".damaged")
	if err != nil {
		return err
	}
	err = d.fs.Rename(d.journalPath(), aside)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		reason = "it is missing"
	case err != nil:
		return err
	default:
		reason += "; its files are now in " + aside
	}
	d.cfg.Events.journalDamaged(d.journalPath(), reason)
	_, err = d.createJournal()
	return err
}

func (d *Dir) replayMakingSpace(path string, first uint64) (journal.Replayed, error) {
	found, err := d.replayEntries(path, first)
	if !vfs.IsNoSpace(err) {
		return found, err
	}

	// A power cut has ended the reservations of blocks that were not written yet.
	d.freeSpaceForReplay()
	return d.replayEntries(path, first)
}

// freeSpaceForReplay removes the reserve, and deleted logs and segments. The replay reports if that is not enough.
func (d *Dir) freeSpaceForReplay() {
	// As in removeDue, the new names of deleted logs must be durable before their files go.
	if err := d.fs.SyncDir(d.path); err != nil && !vfs.IsNoSpace(err) {
		return
	}

	entries, _ := d.fs.List(d.path)
	for _, e := range entries {
		path := filepath.Join(d.path, e.Name())
		if e.Name() == reserveName || (e.IsDir() && strings.HasSuffix(e.Name(), deleteSuffix)) {
			_ = d.fs.RemoveAll(path)
		}
		if _, isLog := parseLogDir(e.Name()); !isLog {
			continue
		}
		files, _ := d.fs.List(path)
		for _, f := range files {
			if strings.HasSuffix(f.Name(), segment.DeletedSuffix) || strings.HasSuffix(f.Name(), segment.CleanedSuffix) {
				_ = d.fs.Remove(filepath.Join(path, f.Name()))
			}
		}
	}
}

// replayEntries writes and syncs the records of all live entries, and then raises the durable points.
func (d *Dir) replayEntries(path string, first uint64) (journal.Replayed, error) {
	r := &journalReplay{d: d, open: map[replayedSegment]*segment.Handle{}, points: map[string]replayedPoint{}}
	gate := newReplayGate(d, r.apply)
	defer r.closeSegments()
	found, err := journal.ReplayFrom(d.fs, path, d.ID(), first, gate.pass)
	if err != nil {
		return found, err
	}
	if err := gate.finish(); err != nil {
		return found, err
	}
	if err := r.syncSegments(); err != nil {
		return found, err
	}
	return found, r.raisePoints()
}

// journalReplay applies entries. It extends files, but never creates or shortens one: a missing file was deleted.
type journalReplay struct {
	d      *Dir
	open   map[replayedSegment]*segment.Handle // nil: the file is missing
	points map[string]replayedPoint            // the highest of each log
}

type replayedSegment struct {
	log  string
	base int64
}

type replayedPoint struct {
	key points.Key
	points.Point
}

func (r *journalReplay) apply(e journal.Entry) error {
	if e.Segment == pointSegment {
		return r.notePoint(e)
	}
	h, err := r.segment(replayedSegment{e.Log, e.Segment})
	if h == nil {
		return err
	}
	if _, err := h.WriteAt(e.Bytes, int64(e.Position)); err != nil {
		return err
	}
	if h.MayIdle() {
		return nil
	}
	return r.syncSegments() // Descriptors are scarce.
}

func (r *journalReplay) notePoint(e journal.Entry) error {
	if len(e.Bytes) != points.SlotSize {
		return fmt.Errorf("the durable point of %s has %d bytes", e.Log, len(e.Bytes))
	}
	key, pt, ok := points.ParseSlot(e.Bytes)
	if ok && pt.Durable >= r.points[e.Log].Durable {
		r.points[e.Log] = replayedPoint{key, pt}
	}
	return nil
}

func (r *journalReplay) segment(s replayedSegment) (*segment.Handle, error) {
	if h, known := r.open[s]; known {
		return h, nil
	}
	h, err := r.d.files.Acquire(filepath.Join(r.d.path, s.log, segment.FileName(s.base, segment.LogSuffix)))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	r.open[s] = h
	if h != nil {
		return h, nil
	}
	// A killed process may have removed the name in the page cache only. The file must not return without its records.
	if err := r.d.syncDir(filepath.Join(r.d.path, s.log)); err != nil {
		return nil, err
	}
	return nil, r.d.syncDir(r.d.path)
}

// syncSegments syncs and closes the files that were written.
func (r *journalReplay) syncSegments() error {
	defer r.closeSegments()
	handles := slices.DeleteFunc(slices.Collect(maps.Values(r.open)), func(h *segment.Handle) bool { return h == nil })
	for _, h := range handles {
		h.WriteBack()
	}
	return wait.InParallel(len(handles), syncsAtOnce, func(i int) error { return handles[i].Datasync() })
}

func (r *journalReplay) closeSegments() {
	for _, h := range r.open {
		if h != nil {
			h.Release()
		}
	}
	clear(r.open)
	r.d.files.CloseUnused()
}

// raisePoints raises the durable points of the logs that were not deleted. A log that has a point and no folder has lost
// the folder. A lower start offset would undo DeleteRecords.
func (r *journalReplay) raisePoints() error {
	for _, name := range slices.Sorted(maps.Keys(r.points)) {
		pt := r.points[name]
		stored, known := r.d.durablePoints.Lookup(pt.key)
		_, err := r.d.fs.Stat(filepath.Join(r.d.path, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err != nil && !known {
			continue
		}
		if pt.Durable <= stored.Durable {
			pt.Point = stored // It is written again too, because its write-back may have failed.
		}
		pt.Start, pt.HighWatermark = max(pt.Start, stored.Start), max(pt.HighWatermark, stored.HighWatermark)
		r.d.durablePoints.Put(pt.key, pt.Point)
	}
	if err := r.d.durablePoints.Sync(); !vfs.IsNoSpace(err) {
		return err
	}
	return nil // Points may lag behind; they are written when there is space.
}
