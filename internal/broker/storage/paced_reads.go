// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"time"

	"gregor/internal/broker/storage/segment"
)

// Reads of old data share the disk with commits. The system reads ahead by megabytes, and the
// writes that producers wait for are queued behind that. So while a directory commits, data that
// a read needs and that is missing in the page cache is loaded before the read, in small pieces,
// one at a time for the whole directory, and each after a commit has ended:
//
//	commits  ──█████──────███████──────████──
//	pieces   ───────▒──────────────▒───────▒─
//
// Without commits the system reads ahead as usual. Near the end of a log what was written through the page
// cache is assumed to be there, and nothing is checked (docs/architecture/storage.md).
const (
	pacedPieceBytes = 256 << 10
	pacedReadMax    = 1 << 20               // of one read
	pacedReadMin    = 16 << 10              // smaller reads are let through
	pacedWaitMax    = 20 * time.Millisecond // how long a piece waits for a commit to end
	cachedEndBytes  = 64 << 20              // so near the end of the log everything is taken for cached
	busyAfterCommit = time.Second           // after a commit the directory counts as busy
)

// paceRead loads the data that a read from offset on needs into the page cache, and returns how
// much may be read then. It waits for a few commits at most.
func (d *Dir) paceRead(s *segment.Segment, h *segment.Handle, from int64, most int64, active bool) int64 {
	if d.committer.isIdle() {
		h.ReadAhead(true)
		return most
	}
	if most < pacedReadMin {
		return most
	}
	pos, ok := s.Near(from)
	size, _ := s.End()
	if !ok || (active && size-pos <= cachedEndBytes && pos >= s.UncachedBelow()) {
		return most
	}
	n := min(max(most, pacedPieceBytes), pacedReadMax, size-pos, h.InMemoryFrom()-pos)
	if (n < pacedReadMin && h.Tail() != nil) || h.Absent(pos, n) == 0 {
		return most
	}
	d.coldReading.lock()
	defer d.coldReading.unlock()
	h.ReadAhead(false)
	for at := pos; at < pos+n; at += pacedPieceBytes {
		piece := min(pacedPieceBytes, pos+n-at)
		if h.Absent(at, piece) > 0 {
			d.committer.awaitCommitEnd()
			h.Load(at, piece)
		}
	}
	return min(most, pacedReadMax)
}

// isIdle tells whether no commit is under way, and none has ended lately.
func (c *committer) isIdle() bool {
	last := c.committed.Load()
	return c.flushing.Load() == 0 && (last == 0 || time.Since(c.dir.opened)-time.Duration(last) > busyAfterCommit)
}

// awaitCommitEnd waits until the commit under way has ended, at most pacedWaitMax.
func (c *committer) awaitCommitEnd() {
	select {
	case <-c.commitEnded:
	default:
	}
	if c.flushing.Load() == 0 {
		return
	}
	t := time.NewTimer(pacedWaitMax)
	defer t.Stop()
	select {
	case <-c.commitEnded:
	case <-t.C:
	case <-c.dir.quit:
	}
}
