// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/points"
)

// A kept log is one that no partition uses, and that must not be deleted. It is moved out of the way, so that its name is free:
//
//	gregor-kept/<id>/note.json              what the directory's other files knew about it
//	gregor-kept/<id>/<topic>-<partition>/   its files
//
// The note is durable before the log moves in, and is removed after it has moved out. So a crash leaves the log in one of
// its two places, and at worst a note without a log.
const (
	keptDirName  = "gregor-kept"
	keptNoteName = "note.json"
)

// KeptLog describes a kept log.
type KeptLog struct {
	// ID is random, and tells this log from all others that were ever kept.
	ID      [16]byte
	Path    string
	Name    Name
	TopicID [16]byte
	KeptNote
}

// KeptNote is the content of the note. If that is damaged, the epoch is -1 and the rest is zero.
type KeptNote struct {
	Start         int64     `json:"start"`
	End           int64     `json:"end"`
	HighWatermark int64     `json:"high_watermark"`
	LeaderEpoch   int32     `json:"leader_epoch"`
	Bytes         int64     `json:"bytes"`
	Since         time.Time `json:"since"`
	// Former is the caller's knowledge about the partition.
	Former json.RawMessage `json:"former,omitempty"`
}

func (d *Dir) keptPath(id [16]byte) string {
	return filepath.Join(d.path, keptDirName, fmt.Sprintf("%x", id))
}

// Keep closes a log and makes it a kept one. Nothing may append to it any more. If that fails, the log stays in its place.
func (l *Log) Keep(former json.RawMessage, now time.Time) (KeptLog, error) {
	d := l.dir
	if err := l.syncInPlace(); err != nil {
		return KeptLog{}, fmt.Errorf("keep %s: %w", l.name, err)
	}

	k := KeptLog{ID: randomID(), Name: l.name, TopicID: l.id}
	k.Path = filepath.Join(d.keptPath(k.ID), l.name.String())
	k.KeptNote = KeptNote{
		Start: l.Start(), End: l.End(), HighWatermark: l.HighWatermark(), LeaderEpoch: l.LatestEpoch(), Bytes: l.Size(),
		Since: now.UTC(), Former: former,
	}
	if err := d.writeKeptNote(k); err != nil {
		return KeptLog{}, fmt.Errorf("keep %s: %w", l.name, err)
	}

	d.logs.mu.Lock()
	delete(d.logs.open, l.name)
	d.logs.sorted = nil
	d.logs.mu.Unlock()
	l.remove()
	if err := d.renameLog(l, filepath.Join(d.path, l.name.String()), k.Path); err != nil {
		d.logs.noteOnDisk(l.name) // A new log of this name must not be created over it.
		return KeptLog{}, fmt.Errorf("keep %s: %w", l.name, err)
	}
	return k, errors.Join(d.fs.SyncDir(d.keptPath(k.ID)), d.fs.SyncDir(d.path))
}

// syncInPlace makes all records durable in the log's own files, because the journal finds a log by its name.
func (l *Log) syncInPlace() error {
	if err := l.ensureOpen(); err != nil {
		return err
	}
	if err := l.Flush(); err != nil {
		return err
	}

	l.mu.Lock()
	last := l.commits.lastEntry
	l.mu.Unlock()
	return l.dir.awaitRetired(last)
}

func (d *Dir) writeKeptNote(k KeptLog) error {
	note, err := json.Marshal(k.KeptNote)
	if err != nil {
		return err
	}
	if err := d.fs.MkdirAll(d.keptPath(k.ID)); err != nil {
		return err
	}
	if err := vfs.WriteFileAtomic(d.fs, filepath.Join(d.keptPath(k.ID), keptNoteName), note); err != nil {
		return err
	}
	return errors.Join(d.fs.SyncDir(filepath.Join(d.path, keptDirName)), d.fs.SyncDir(d.path))
}

// KeptLogs reads which logs the directory keeps. It removes notes without a log, so it must not overlap with Keep.
func (d *Dir) KeptLogs() (kept []KeptLog, _ error) {
	entries, err := d.fs.List(filepath.Join(d.path, keptDirName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	var errs []error
	for _, e := range entries {
		var id []byte
		if _, err := fmt.Sscanf(e.Name(), "%x", &id); err != nil || len(id) != 16 || !e.IsDir() {
			continue
		}
		k, found, err := d.readKept([16]byte(id))
		if found {
			kept = append(kept, k)
		}
		errs = append(errs, err)
	}
	return kept, errors.Join(errs...)
}

func (d *Dir) readKept(id [16]byte) (k KeptLog, found bool, _ error) {
	entries, err := d.fs.List(d.keptPath(id))
	if err != nil {
		return k, false, err
	}
	for _, e := range entries {
		if name, isLog := parseLogDir(e.Name()); isLog && e.IsDir() {
			k = KeptLog{ID: id, Name: name, Path: filepath.Join(d.keptPath(id), e.Name())}
		}
	}
	if k.Path == "" {
		d.removeKeptNote(id)
		return k, false, nil
	}

	note, err := vfs.ReadFile(d.fs, filepath.Join(d.keptPath(id), keptNoteName))
	if err != nil || json.Unmarshal(note, &k.KeptNote) != nil {
		k.KeptNote = KeptNote{LeaderEpoch: -1}
	}
	k.TopicID, _, err = d.readTopicIDIn(k.Path)
	return k, true, err
}

// removeKeptNote leaves a directory that has anything else. What it fails to remove does no harm.
func (d *Dir) removeKeptNote(id [16]byte) {
	_ = d.fs.Remove(filepath.Join(d.keptPath(id), keptNoteName))
	_ = d.fs.Remove(d.keptPath(id))
}

// OpenKept makes a kept log the directory's log of a name, which must be free, and opens it.
func (d *Dir) OpenKept(k KeptLog, n Name, c LogConfig) (*Log, error) {
	if d.HasLog(n) {
		return nil, fmt.Errorf("take %s back as %s: %w", k.Path, n, fs.ErrExist)
	}
	l := d.newLog(n, k.TopicID, c)
	if err := d.moveBack(k, l); err != nil {
		return nil, fmt.Errorf("take %s back as %s: %w", k.Path, n, err)
	}

	// An administrator has asked for it, and a later attempt could not tell it from a log that was closed cleanly.
	d.memory.require(n)
	defer d.memory.endOpening(n)

	// The log was not closed like the others, so it is recovered even if the directory has stopped cleanly.
	for _, step := range []func() error{l.loadHistory, l.recover, l.settleHistory} {
		if err := step(); err != nil {
			l.memory.uncount()
			d.logs.noteOnDisk(n)
			return nil, fmt.Errorf("open log %s: %w", n, l.ioError(err))
		}
	}
	l.filesOpen.Store(true)
	l.memory.count()

	d.logs.mu.Lock()
	defer d.logs.mu.Unlock()
	d.logs.open[n], d.logs.sorted = l, nil
	return l, nil
}

// moveBack first makes the directory forget an earlier log of that name, as the creation of a log does.
func (d *Dir) moveBack(k KeptLog, l *Log) error {
	if err := d.Err(); err != nil {
		return err
	}
	if err := d.checkName(l.name); err != nil {
		return err
	}
	if err := d.awaitNameUnused(l.name); err != nil {
		return err
	}
	if err := d.checkpoints.forget(l.name); err != nil {
		return err
	}
	if err := d.durablePoints.Set(l.key(), points.Point{Durable: k.End, Start: k.Start, HighWatermark: k.HighWatermark}, true); err != nil {
		return err
	}

	if err := d.fs.Rename(k.Path, l.path); err != nil {
		return err
	}
	if err := errors.Join(d.fs.SyncDir(d.path), d.fs.SyncDir(d.keptPath(k.ID))); err != nil {
		d.logs.noteOnDisk(l.name)
		return err
	}
	d.removeKeptNote(k.ID)
	return nil
}

// DeleteKept deletes a kept log. Its files are removed in the background, or after the next start.
func (d *Dir) DeleteKept(k KeptLog) error {
	to := filepath.Join(d.path, deletedDirName(k.Name))
	err := d.fs.Rename(d.keptPath(k.ID), to)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // The operator has removed it.
	}
	if err != nil {
		return err
	}
	d.maintenance.removeLater(to, time.Now())
	return nil
}
