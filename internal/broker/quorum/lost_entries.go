// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
)

// LostLogError says that a metadata directory has lost state that other voters rely on:
// acknowledged entries, the term or the vote. The node must not vote under the directory's id
// again.
type LostLogError struct {
	Dir string
	Why error
	// Voters are those of the newest readable snapshot, or else the initial voters; none:
	// neither can be read.
	Voters []Voter
}

func (e *LostLogError) Error() string {
	return fmt.Sprintf("the metadata log in %s is damaged: %v", e.Dir, e.Why)
}

func (e *LostLogError) Unwrap() error { return e.Why }

// isDamage tells whether err is about the content of a directory, including read errors of
// the disk, rather than the file system as a whole or records of a newer version.
func isDamage(err error) bool {
	var path *fs.PathError
	return err != nil && (!errors.As(err, &path) || errors.Is(err, syscall.EIO)) && !errors.Is(err, meta.ErrUnknownRecord) &&
		!errors.Is(err, storage.ErrDirFailed) && !errors.Is(err, storage.ErrClosed) && !errors.Is(err, storage.ErrNoSpace)
}

// lostEntriesFile is written to the metadata directory when a message of another voter shows
// that the log has lost entries, which the log itself does not show.
const lostEntriesFile = "gregor-lost-entries"

// writeLostEntries makes the next start treat the log as damaged.
func writeLostEntries(fsys vfs.FS, dir string, why error) error {
	return vfs.WriteFileAtomic(fsys, filepath.Join(dir, lostEntriesFile), []byte(why.Error()))
}

func readLostEntries(fsys vfs.FS, dir string) error {
	b, err := vfs.ReadFile(fsys, filepath.Join(dir, lostEntriesFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("look into metadata directory: %w", err)
	}
	return errors.New(string(b))
}

// openRepairing opens the storage. Damage before the newest snapshot loses nothing, because
// the snapshot contains the result of those entries: the log then begins after it.
func (s *raftStorage) openRepairing() (warnings []error, err error) {
	again := func() *raftStorage { return &raftStorage{fs: s.fs, dir: s.dir, log: s.log, state: s.state} }
	warnings, err = s.open()
	if !isDamage(err) {
		return warnings, err
	}
	lost := &LostLogError{Dir: s.dir, Why: err, Voters: s.state.voters}
	rest := again()
	if _, err := rest.openSnapshots(); err != nil || len(rest.snaps) == 0 {
		return warnings, lost
	}
	last := rest.lastSnapshot()
	lost.Voters = last.voters
	if last.next <= s.log.Start() || last.next > s.log.End() {
		return warnings, lost
	}
	rest.snaps = []snapshotMeta{last}
	if err := rest.openLog(); err != nil || s.state.hard.commit > rest.lastIndex() || s.state.hard.term < rest.lastTerm() {
		return warnings, lost
	}
	s.log.SetHighWatermark(last.next)
	if err := s.log.IncrementStart(last.next); err != nil {
		return warnings, fmt.Errorf("trim the damaged beginning of the metadata log: %w", err)
	}
	warnings = append(warnings, fmt.Errorf("%w; the snapshot of index %d holds all that was before it, so nothing is lost, and the log begins there now", lost.Why, last.index))
	*s = *again()
	more, err := s.open()
	if isDamage(err) {
		lost.Why = err
		err = lost
	}
	return append(warnings, more...), err
}
