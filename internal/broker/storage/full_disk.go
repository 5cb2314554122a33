// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
)

// A disk that is too full for one append may have space for a smaller one. So that a
// directory does not alternate between full and not full with each append, it refuses all
// records once its disk was full (except those that may use the reserve), until there
// is space for many.

// diskSpace knows whether a directory's disk is full, and keeps its reserve (reserved_space.go).
type diskSpace struct {
	dir  *Dir
	full atomic.Bool
	// reserved is set while the reserve file holds its blocks.
	reserved atomic.Bool
	// logBytes is the size of all logs, as the watcher last added it up.
	logBytes atomic.Int64

	mu sync.Mutex // held while the free space is read; taken after Log.mu
	spaceNeeds
	since time.Time // when the free space was first read; zero: the disk is not full
	tried time.Time // when the disk last refused an allocation although it had the space

	shared sharedReserve
}

// spaceNeeds is the input of spaceNeeded, in bytes.
type spaceNeeds struct {
	held    int64 // size of the directory's logs
	atFirst int64 // free space when it was first read
	segment int64 // the largest segment.bytes of the logs that were refused
	append  int64 // the largest append of them
}

const (
	lessSpaceAfter  = time.Minute
	allocationRetry = time.Second
)

// spaceNeeded returns how many bytes must be free before the directory takes records again:
// half a segment, because a segment that retention deletes is smaller than segment.bytes, or
// a sixteenth of the size of all logs if that is less. If only little is freed at a time, an
// eighth of that in addition to the first reading is enough after a minute.
func spaceNeeded(n spaceNeeds, full time.Duration) int64 {
	least := 2 * n.append
	want := max(min(n.segment/2, n.held/16), least)
	if full < lessSpaceAfter {
		return want
	}
	return min(want, n.atFirst+max(want/8, least))
}

// Full tells whether the directory refuses records, because its disk was full and does not
// have enough free space yet.
func (d *Dir) Full() bool { return d.space.full.Load() }

// suffices tells whether n bytes may be appended to a log with that segment.bytes.
func (s *diskSpace) suffices(segment, n int64) bool {
	return !s.full.Load() || s.check(segment, n, time.Now())
}

// check checks whether a full disk has enough free space again. n is 0 if it is not
// called for an append.
func (s *diskSpace) check(segment, n int64, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.full.Load() {
		return true
	}
	u, err := vfs.Writable(s.dir.fs, s.dir.path)
	if err != nil {
		return false
	}
	if s.since.IsZero() {
		s.since, s.atFirst = now, u.Free
	}
	s.held = s.logBytes.Load()
	s.segment, s.append = max(s.segment, segment), max(s.append, n)
	want := spaceNeeded(s.spaceNeeds, now.Sub(s.since))
	want += s.shared.owed.Load()
	if u.Free < want || now.Sub(s.tried) < allocationRetry {
		return false
	}
	if !s.canAllocate(want) {
		s.tried = now
		return false
	}

	// The reserve is restored before other logs may use the space.
	s.keepReserve()
	if !s.reserveRestored() {
		return false
	}
	s.spaceNeeds, s.since, s.tried = spaceNeeds{}, time.Time{}, time.Time{}
	s.setFull(false)
	return true
}

// canAllocate tries to allocate that many bytes: a quota or the inodes may be used up, which
// Usage does not show.
func (s *diskSpace) canAllocate(n int64) bool {
	path := filepath.Join(s.dir.path, spaceProbeName)
	_ = s.dir.fs.Remove(path) // left by a process that was killed here
	f, err := s.dir.fs.Create(path)
	if err == nil {
		err = f.Preallocate(0, n)
		_ = f.Close()
		_ = s.dir.fs.Remove(path) // a file that is left is removed at the next check or start
	}
	return !vfs.IsNoSpace(err) // the next append reports other errors
}

// setFull notes whether the disk is full.
func (s *diskSpace) setFull(full bool) {
	if s.full.Load() == full {
		return
	}
	if s.full.CompareAndSwap(!full, full) {
		s.dir.cfg.Events.noSpace(s.dir.path, full)
	}
}
