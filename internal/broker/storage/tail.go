// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
)

// A busy log keeps the end of its active segment in memory (segment.Tail), which a kill loses. Invariants:
//   - Only appends that are not acknowledged before their commit go to a tail. Any other ends it first.
//   - Whatever takes the active segment out of use, or its name away, ends the tail first.
//   - A byte without an entry in the journal is in the file before a later entry of its log is written.
//   - The log is named in gregor-boot before its first tail (boot_id.go).
//
// docs/architecture/storage.md has all rules with their reasons.

// TailPieceBytes is the usual unit of a TailPool. It is a multiple of every size of pages and blocks that Linux has.
const TailPieceBytes = 64 << 10

// TailPool is the memory that the tails of all directories of a node share.
type TailPool struct {
	*segment.Pool
	// FastDisksOnly leaves logs on slower disks to the page cache. It is set before the pool is used.
	FastDisksOnly bool
	// appended counts the bytes of all appends that could go to a tail.
	appended atomic.Int64
}

// NewTailPool returns a pool of at most so many bytes. All thresholds of tails scale with the size of a piece.
func NewTailPool(bytes, pieceBytes int64) *TailPool {
	return &TailPool{Pool: segment.NewPool(bytes, pieceBytes)}
}

// logTail is a log's use of tails. Log.mu guards the fields that are not atomic.
type logTail struct {
	// current may have ended by itself.
	current *segment.Tail
	choice  tailChoice
	// Readers add to missed what they read further than reach from the end. reach is 0 in a log that cannot have a tail.
	reach, missed atomic.Int64
}

// chooseTailLocked begins or ends the tail before an append of n bytes to the file h.
func (l *Log) chooseTailLocked(cfg *LogConfig, h *segment.Handle, n int64, awaitsCommit bool) error {
	t, pool := &l.tail, l.dir.cfg.Tails
	allowed := awaitsCommit && l.dir.tails.enabled.Load() && l.mayJournalLocked(cfg) && !l.commits.truncating
	diskIsScarce := allowed && pool.FastDisksOnly && l.dir.committer.speed.isSlow()
	if !allowed || diskIsScarce || l.dir.Full() || !h.MayIdle() {
		t.choice.interrupted = true
		return l.endTailLocked()
	}
	if t.current != nil && t.current.Ended() {
		t.choice.noteEnded()
		return l.endTailLocked()
	}

	load := tailLoad{appended: n, missed: t.missed.Swap(0), node: pool.appended.Add(n), pool: pool.Bytes(), piece: pool.PieceBytes()}
	begin := t.choice.note(time.Now(), load)
	t.reach.Store(t.choice.reach)
	if t.choice.readersLag {
		return l.endTailLocked()
	}

	if begin && t.current == nil {
		t.current = l.beginTailLocked(cfg, h)
		t.choice.interrupted = t.current == nil
	}
	return nil
}

// beginTailLocked returns nil if the log cannot have a tail now. The append then finds out whether the disk has failed.
func (l *Log) beginTailLocked(cfg *LogConfig, h *segment.Handle) *segment.Tail {
	d := l.dir
	if !d.cfg.Tails.HasRoom() || !d.tails.diskHasRoom() {
		return nil
	}

	config := segment.TailConfig{Pool: d.cfg.Tails.Pool, Due: d.tails.enqueue, Failed: d.fail, Preallocated: cfg.Preallocate}
	tail, err := l.active.BeginTail(h, config)
	if errors.Is(err, vfs.ErrUnsupported) {
		d.tails.enabled.Store(false)
	}
	if err != nil {
		return nil
	}

	d.tails.add(tail)
	if !d.boot.addTail(l.dirName) {
		_ = tail.End() // It is still empty, and reports its own failure.
		return nil
	}
	return tail
}

func (l *Log) endTail() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.endTailLocked()
}

func (l *Log) endTailLocked() error {
	if l.tail.current == nil {
		return nil
	}
	if err := l.tail.current.End(); err != nil {
		return l.ioError(err)
	}

	l.tail.current = nil
	return nil
}

// noteRead counts a read that a tail has not served, and would not have.
func (t *logTail) noteRead(s *segment.Segment, r segment.Range, active bool) {
	reach := t.reach.Load()
	if reach == 0 || r.View != nil {
		return
	}

	if size, _ := s.End(); !active || size-r.Pos > reach {
		t.missed.Add(r.N)
	}
}

// cancelReservations frees the space that a tail of the last process may have left beyond the ends of recovered segments.
// After a power cut any log may have had one, so that is left until they are sealed, idle or closed.
func (l *Log) cancelReservations(segs []*segment.Segment) error {
	hadTail := l.dir.boot.hadTail(l.dirName)
	if !hadTail && (l.dir.boot.complete || !l.dir.tails.enabled.Load()) {
		return nil
	}

	for _, s := range segs {
		s.Preallocated()
	}
	if !hadTail {
		return nil
	}
	if err := segs[len(segs)-1].Trim(); !vfs.IsNoSpace(err) {
		return err
	}
	return nil
}
