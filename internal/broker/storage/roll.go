// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"gregor/internal/base/span"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
)

// CompactionRollPause is the shortest life of a segment that is rolled because of
// max.compaction.lag.ms. The pause goes by the clock, because the timestamps of imported records can
// pass any lag with every batch.
//
// Differs from Kafka, where a lag of 1 ms makes a segment for almost every append.
const CompactionRollPause = time.Second

// rollIfNeededLocked rolls the active segment if vs must go into a new one, by the rules of Kafka's
// LogSegment.shouldRoll.
func (l *Log) rollIfNeededLocked(cfg *LogConfig, vs []batch.View, total int64) error {
	size, _ := l.active.End()
	last := vs[len(vs)-1].LastOffset()
	roll := (size > 0 && size > cfg.SegmentBytes-total) ||
		l.active.IndexFull(cfg.IndexBytes) ||
		last-l.active.Base() > math.MaxInt32
	if roll {
		return l.rollWithReserveLocked(vs[0].BaseOffset(), l.mayUseReserve(vs))
	}
	// A full disk takes only what may use the reserve, and that does not need a new file because of its age.
	if size == 0 || l.dir.Full() || !l.isTooOldLocked(cfg, vs) {
		return nil
	}

	err := l.rollLocked(vs[0].BaseOffset())
	if errors.Is(err, ErrNoSpace) && (cfg.Reserve || l.mayUseReserve(vs)) {
		return nil
	}
	return err
}

// isTooOldLocked reports whether the active segment has reached segment.ms or max.compaction.lag.ms.
func (l *Log) isTooOldLocked(cfg *LogConfig, vs []batch.View) bool {
	age := l.activeAgeLocked(vs)
	reaches := func(limit time.Duration) bool { return limit > 0 && age > limit-l.jitter }
	if reaches(cfg.SegmentAge) {
		return true
	}
	return reaches(cfg.CompactionAge) && time.Since(l.active.Created()) >= CompactionRollPause
}

// activeAgeLocked returns the time from the beginning of the active segment to the newest of vs.
func (l *Log) activeAgeLocked(vs []batch.View) time.Duration {
	first := l.active.FirstTimestamp()
	if first < 0 {
		return time.Since(l.active.Created())
	}

	newest := int64(-1)
	for _, v := range vs {
		newest = max(newest, v.MaxTimestamp())
	}
	return span.Millis(newest - first)
}

// rollWithReserveLocked is rollLocked with the help of the reserve; see takeFromReserve for entitled.
func (l *Log) rollWithReserveLocked(base int64, entitled bool) error {
	return l.withReserve(entitled, func() error { return l.rollLocked(base) })
}

// rollLocked makes a new active segment at base. The old one's indexes and the
// producer snapshot are written in the background, before the recovery point
// passes them.
func (l *Log) rollLocked(base int64) error {
	old := l.active
	size, _ := old.End()
	if size == 0 && old.Base() == base {
		return nil
	}

	if err := l.tail.endLocked(); err != nil {
		return err
	}

	cfg := l.cfg.Load()
	if all := *l.segs.Load(); l.isNew.Load() && len(all) == 1 && l.flushed.Load() <= all[0].Base() {
		// If a power cut removed the first file's name and not the second's, nothing would show
		// that the log had begun earlier.
		if err := l.dir.fs.SyncDir(l.path); err != nil {
			l.dir.fail(fmt.Errorf("sync %s: %w", l.path, err))
			return l.dir.Err()
		}
	}

	s, err := segment.Create(l.dir.segmentConfig(l, cfg), l.path, base, "")
	if err != nil {
		return l.ioError(err)
	}

	next := *l.segs.Load()
	if size == 0 { // an empty segment with another base offset is removed
		next = next[:len(next)-1]
	}
	next = append(slices.Clip(next), s)
	l.dropHandleLocked()
	l.active = s
	l.segs.Store(&next)
	l.memory.countLocked()
	l.commits.rolled()
	l.drawJitterLocked()

	if size == 0 {
		old.Remove()
	} else {
		old.Retire()
		l.dir.sealLater(sealJob{log: l, seg: old, base: base, snapshot: l.snapshotForSealLocked(), truncations: l.commits.truncations})
	}
	l.dir.cfg.Events.rolled(l, base)
	return nil
}

// Roll closes the active segment if it holds anything.
func (l *Log) Roll() error {
	if err := l.ensureOpen(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	return l.rollWithReserveLocked(l.end.Load(), false)
}
