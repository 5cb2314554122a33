// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"gregor/internal/base/wait"
)

// Windows and SMB refuse to rename a directory while a file in it is open. The files of a log may be open in the cache of
// files, in live entries of the journal, and in reads that are under way. So after a refusal, renameLog has the journal
// retire the log's entries, closes the unused files, and tries again while the reads end. Where the first rename succeeds,
// as on Linux, none of this happens.
//
// A refusal says nothing about the disk, so it does not take the directory offline, even if it lasts.
//
// Differs from Kafka, which takes the directory offline.

var renameBackoff = wait.Backoff{First: time.Millisecond, Longest: 100 * time.Millisecond}

// renameAttempts take about five seconds.
const renameAttempts = 56

// errRenameRefused means that the log's directory still has its name.
var errRenameRefused = errors.New("storage: the file system refuses to rename a log, perhaps because one of its files is open")

// renameLog renames a log's directory; l is nil when it is not open. The caller holds no lock that the committer takes.
func (d *Dir) renameLog(l *Log, from, to string) error {
	if l == nil || l.KeyIndex() == nil {
		return d.renameWithRetries(l, from, to)
	}
	return l.KeyIndex().Move(to, func() error { return d.renameWithRetries(l, from, to) })
}

func (d *Dir) renameWithRetries(l *Log, from, to string) error {
	for attempts := 1; ; attempts++ {
		err := d.renameOnce(l, from, to)
		if !errors.Is(err, errRenameRefused) || attempts == renameAttempts {
			return err
		}

		if l != nil {
			l.mu.Lock()
			last := l.commits.lastEntry
			l.mu.Unlock()
			if err := d.awaitRetired(last); err != nil {
				return err
			}
		}
		time.Sleep(renameBackoff.Delay(attempts))
		d.files.CloseUnusedIn(from)
	}
}

func (d *Dir) renameOnce(l *Log, from, to string) error {
	if l == nil {
		if err := d.renameDirectory(from, to); err != nil {
			return err
		}
		d.files.ForgetIn(from) // The log may have been open until a rename that failed.
		return nil
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.tail.endLocked(); err != nil {
		return err
	}
	l.dropHandleLocked()
	if err := d.renameDirectory(from, to); err != nil {
		return l.ioError(err)
	}
	for _, s := range *l.segs.Load() {
		s.Moved(to)
	}
	d.maintenance.renamed(from, to)
	l.path = to
	d.files.ForgetIn(from) // indexes; a new log of this name must not find them
	return nil
}

// renameDirectory returns a refusal as errRenameRefused, which is not an error of the system for Log.ioError.
func (d *Dir) renameDirectory(from, to string) error {
	err := d.fs.Rename(from, to)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EBUSY) {
		return fmt.Errorf("%w: %s", errRenameRefused, err.Error())
	}
	return err
}
