// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"path/filepath"
	"sync"
	"time"

	"gregor/internal/base/vfs"
)

// A disk that is too full for one append may have space for a smaller one. So that a
// directory does not alternate between full and not full with each append, it refuses all
// records once its disk was full (except those that may use the reserve), until there
// is space for many.

// diskSpace is what a directory keeps while its disk is full.
type diskSpace struct {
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
func (d *Dir) Full() bool { return d.noSpace.Load() }

// hasSpace tells whether n bytes may be appended to a log with that segment.bytes.
func (d *Dir) hasSpace(segment, n int64) bool {
	return !d.noSpace.Load() || d.checkSpace(segment, n, time.Now())
}

// checkSpace checks whether a full disk has enough free space again. n is 0 if it is not
// called for an append.
func (d *Dir) checkSpace(segment, n int64, now time.Time) bool {
	r := &d.diskSpace
	r.mu.Lock()
	defer r.mu.Unlock()
	if !d.noSpace.Load() {
		return true
	}
	u, err := vfs.Writable(d.fs, d.path)
	if err != nil {
		return false
	}
	if r.since.IsZero() {
		r.since, r.atFirst = now, u.Free
	}
	r.held = d.logBytes.Load()
	r.segment, r.append = max(r.segment, segment), max(r.append, n)
	want := spaceNeeded(r.spaceNeeds, now.Sub(r.since))
	want += r.shared.owed.Load()
	if u.Free < want || now.Sub(r.tried) < allocationRetry {
		return false
	}
	if !d.canAllocate(want) {
		r.tried = now
		return false
	}

	// The reserve is restored before other logs may use the space.
	d.keepReserve()
	if !d.reserveRestored() {
		return false
	}
	r.spaceNeeds, r.since, r.tried = spaceNeeds{}, time.Time{}, time.Time{}
	d.setNoSpace(false)
	return true
}

// canAllocate tries to allocate that many bytes: a quota or the inodes may be used up, which
// Usage does not show.
func (d *Dir) canAllocate(n int64) bool {
	path := filepath.Join(d.path, spaceProbeName)
	_ = d.fs.Remove(path) // left by a process that was killed here
	f, err := d.fs.Create(path)
	if err == nil {
		err = f.Preallocate(0, n)
		_ = f.Close()
		_ = d.fs.Remove(path) // a file that is left is removed at the next check or start
	}
	return !vfs.IsNoSpace(err) // the next append reports other errors
}
