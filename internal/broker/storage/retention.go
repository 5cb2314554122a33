// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/broker/storage/timecheck"
)

// retentionClock is the wall clock by which records and producers expire. It follows a step
// forwards only when two consecutive rounds of retention have seen it, so a clock that is wrong
// for less than log.retention.check.interval.ms deletes nothing.
//
// Differs from Kafka, which deletes by whatever the clock says.
type retentionClock struct {
	origin time.Time // the wall time of the last reading, less the uptime then; zero: there was none
}

// read returns the time for a round that begins at the wall time now, after a monotonic uptime.
func (c *retentionClock) read(now time.Time, uptime time.Duration) time.Time {
	now = now.Round(0) // Comparisons must not use the monotonic reading.
	last := c.origin
	c.origin = now.Add(-uptime)
	if expected := last.Add(uptime); !last.IsZero() && expected.Before(now) {
		return expected
	}
	return now
}

// retainAll applies retention to every log. Logs whose files are not open yet are opened only
// if a segment may have to be deleted.
func (d *Dir) retainAll(now time.Time) {
	for _, l := range d.openLogs() {
		if d.Err() != nil {
			return
		}
		if !l.filesOpen.Load() && !l.mayExpire(now) {
			continue
		}
		// Errors are reported to those who append; the next round tries again.
		_, _ = l.Retain(now)
		l.saveTimes()
	}
}

// mayExpire tells from the catalogue whether retention may delete a segment of a log whose
// files are not open yet.
func (l *Log) mayExpire(now time.Time) bool {
	cfg := l.cfg.Load()
	k := l.catalogued()
	if k == nil {
		return true
	}
	s := k.segs[0]
	if len(k.segs) > 1 && k.start >= k.segs[1].Base {
		return true
	}
	if !cfg.Delete || s.Size == 0 {
		return false
	}
	old := cfg.Retention >= 0 && now.UnixMilli()-s.MaxTimestamp > cfg.Retention.Milliseconds()
	agesByFile := cfg.Tiered && cfg.Retention >= 0 && s.MaxTimestamp > now.UnixMilli()
	return old || agesByFile || (cfg.RetentionBytes >= 0 && k.size()-s.Size >= cfg.RetentionBytes)
}

func (l *Log) catalogued() *cataloguedLog {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.catalogueEntry
}

// Retain deletes the segments that retention permits to delete, and returns their number. The
// directory calls it regularly. Only segments below the high watermark are deleted, and of a
// follower only those below the log start offset: see deletableEnd.
func (l *Log) Retain(now time.Time) (int, error) {
	if err := l.ensureOpen(); err != nil {
		return 0, err
	}
	follows, uploaded := l.follows(), l.uploadedEnd()
	if cfg := l.cfg.Load(); cfg.Delete && cfg.Retention >= 0 {
		l.checkTimesOfOld(0, cfg.Retention, now)
	}
	l.changingSegments.lock()
	defer l.changingSegments.unlock()
	uploaded, err := l.prepareLocalRetention(now, uploaded)
	if err != nil {
		return 0, err
	}
	n, err := l.startAfterExpired(now, follows, uploaded)
	l.saveTimeline()
	if n == 0 || err != nil {
		return 0, err
	}
	if err := l.syncBeforeDeletion(); err != nil {
		return 0, l.ioError(err)
	}
	return n, l.deleteOldest(n)
}

// startAfterExpired raises the log start offset past the expired segments, so that no reader opens them, and returns their number.
func (l *Log) startAfterExpired(now time.Time, follows bool, uploaded int64) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return 0, err
	}
	cfg := l.cfg.Load()
	l.expireProducersLocked(now, cfg.ProducerExpiry)
	segs := *l.segs.Load()
	limit := l.deletableEnd(follows)
	if cfg.Tiered {
		limit = max(l.start.Load(), min(uploaded, l.hw.Load()))
	}
	n := l.expiredLocked(cfg, segs, now, limit)
	if n == 0 {
		return 0, l.rollForUploadLocked(cfg, now)
	}
	if n == len(segs) { // the active segment too: the log continues in a new one
		err := l.rollWithReserveLocked(l.end.Load(), true)
		if errors.Is(err, ErrNoSpace) && n > 1 {
			n-- // Deleting the others frees the inode that the roll needs.
		} else if err != nil {
			return 0, err
		}
		segs = *l.segs.Load()
	}
	next := segs[n].Base()
	moved := next > l.start.Load()
	if err := l.incrementStartLocked(next); err != nil {
		return 0, err
	}
	if moved {
		l.dir.cfg.Events.startMoved(l, next)
	}
	return n, nil
}

// syncBeforeDeletion makes the log start offset and the name of its segment durable. A power cut can undo any part of a
// deletion, and recovery needs both to tell the resulting gaps from damage. A full disk does not prevent a deletion.
func (l *Log) syncBeforeDeletion() error {
	err := l.dir.fs.SyncDir(l.dirPath())
	if err == nil {
		err = l.dir.durablePoints.syncWritten()
	}
	if vfs.IsNoSpace(err) {
		return nil
	}
	return err
}

func (l *Log) deleteOldest(n int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	segs := *l.segs.Load()
	gone := segs[:n:n]
	l.publishLocked(segs[n:len(segs):len(segs)])
	err := l.renameAway(gone, true) // after a failure the next start deletes the files
	l.removeSegments(gone)
	l.commits.namesChanged()
	return l.ioError(err)
}

// finishDeletion deletes the segments that end at or below start before a recovery reads them, and returns the remaining files.
func (l *Log) finishDeletion(f logFiles, start int64) (logFiles, error) {
	n := 0
	for n+1 < len(f.bases) && f.bases[n+1] <= start {
		n++
	}
	if n == 0 {
		return f, nil
	}
	if err := l.syncBeforeDeletion(); err != nil { // After a kill, start may be in the page cache only.
		return f, err
	}
	suffixes := []string{segment.SnapshotSuffix, segment.IndexSuffix, segment.TimeSuffix, segment.TxnSuffix, segment.LogSuffix}
	for _, base := range f.bases[:n] {
		for _, suffix := range suffixes {
			err := l.dir.fs.Remove(filepath.Join(l.path, segment.FileName(base, suffix)))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return f, err
			}
		}
	}
	return l.list()
}

// follows tells whether the log takes its start offset from another log.
func (l *Log) follows() bool {
	ask := l.dir.cfg.Events.Follows
	return l.dir.isFuture(l) || (ask != nil && ask(l))
}

// deletableEnd returns the offset below which retention may delete. A follower deletes only what
// its leader has deleted: otherwise a wrong clock or setting on its broker would empty a replica
// that still counts as in sync. On a full disk it fetches nothing, so it decides by itself.
//
// Differs from Kafka, where each replica applies retention on its own.
func (l *Log) deletableEnd(follows bool) int64 {
	if follows && !l.dir.Full() {
		return l.start.Load()
	}
	return l.hw.Load()
}

// expiredLocked returns how many of the oldest segments, which end at or below limit, are to be deleted.
func (l *Log) expiredLocked(cfg *LogConfig, segs []*segment.Segment, now time.Time, limit int64) int {
	start := l.start.Load()
	total := l.size.Load()
	n := 0
	for i, s := range segs {
		size, next := s.End()
		if i+1 < len(segs) {
			next = segs[i+1].Base()
		}
		if next > limit || (size == 0 && i == len(segs)-1) {
			break
		}
		tooOld := cfg.Delete && l.pastRetention(cfg, s, now)
		tooMuch := cfg.Delete && cfg.RetentionBytes >= 0 && total-size >= cfg.RetentionBytes
		if !tooOld && !tooMuch && (next > start || i == len(segs)-1) {
			break
		}
		total -= size
		n++
	}
	return n
}

// checkTimesOfOld checks the timestamps that olderThan needs for the segments from an offset on. It is called without a lock.
func (l *Log) checkTimesOfOld(from int64, age time.Duration, now time.Time) {
	for _, s := range *l.segs.Load() {
		r := l.liveRange(s)
		if r.Next <= max(from, r.First) {
			continue
		}
		if !olderByHeaders(s, age, now) {
			return
		}
		if l.mayHideNewRecords(s, age, now) {
			_ = l.checkTimes(s, r, math.MaxInt64) // After an error the segment stays.
		}
		if !l.olderThan(s, age, now) {
			return
		}
	}
}

// mayHideNewRecords tells whether a segment has unchecked headers and was written within age. An older file has been kept
// for the whole retention time, so it is not read only to be deleted.
func (l *Log) mayHideNewRecords(s *segment.Segment, age time.Duration, now time.Time) bool {
	_, unchecked := l.times.unchecked(l.liveRange(s))
	return unchecked && now.Sub(s.Modified()) <= age
}

func (l *Log) olderThan(s *segment.Segment, age time.Duration, now time.Time) bool {
	if !olderByHeaders(s, age, now) || l.mayHideNewRecords(s, age, now) {
		return false
	}
	return !slices.ContainsFunc(l.times.misstated(l.liveRange(s)), func(m timecheck.Misstated) bool {
		return now.UnixMilli()-m.MaxTimestamp <= age.Milliseconds()
	})
}

func olderByHeaders(s *segment.Segment, age time.Duration, now time.Time) bool {
	old := func() bool {
		ts := s.MaxTime().Timestamp
		if ts < 0 {
			ts = s.Modified().UnixMilli()
		}
		return now.UnixMilli()-ts > age.Milliseconds()
	}
	// The time index has no checksum, so its largest timestamp is verified before a deletion.
	return old() && s.VerifyMaxTime() == nil && old()
}
