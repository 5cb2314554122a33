// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"math"

	"gregor/internal/base/steady"
)

// tiering is the behaviour that differs for a tiered log (LogConfig.Tiered). Such a log stores only
// the newest part of its partition. Log.Start is the local start, and the records below it are in
// an object store that this package does not know. Retention uses the local limits, and deletes a
// segment only when it is uploaded and the producers' state at the new start is in a snapshot.
// The type has no state of its own, and so no lock.
type tiering struct{ log *Log }

// uploadedEnd returns the offset up to which a tiered log may delete segments. It is called without a lock.
func (t *tiering) uploadedEnd() int64 {
	if ask := t.log.dir.cfg.Events.Uploaded; ask != nil && t.log.cfg.Load().Tiered {
		return ask(t.log)
	}
	return 0
}

// rollForUploadLocked rolls the only segment of a tiered log if local retention would delete it, because only rolled segments
// are uploaded.
func (t *tiering) rollForUploadLocked(cfg *LogConfig, now steady.Time) error {
	l := t.log
	if !cfg.Tiered || len(*l.segs.Load()) > 1 {
		return nil
	}
	size, _ := l.active.End()
	if size > 0 && (cfg.RetentionBytes == 0 || l.retention.isExpired(cfg, l.active, now)) {
		return l.rollLocked(l.end.Load())
	}
	return nil
}

// SegmentBase returns the highest offset up to the given one at which a segment begins, and at least the log start.
func (l *Log) SegmentBase(offset int64) (int64, error) {
	if err := l.ensureOpen(); err != nil {
		return 0, err
	}
	segs := *l.segs.Load()
	return max(segs[segmentFor(segs, offset)].Base(), l.start.Load()), nil
}

// prepareLocalRetention returns the next local start of a tiered log, and makes sure that there is a producer snapshot at it.
// A segment waits until it is sealed, unless the disk is too full for that. changingSegments is held.
func (t *tiering) prepareLocalRetention(now steady.Time, uploaded int64) (int64, error) {
	l := t.log
	if uploaded <= l.start.Load() || l.dir.Full() {
		return uploaded, nil
	}
	l.mu.Lock()
	segs, sealed := *l.segs.Load(), l.sealedUpTo
	expired := l.retention.expiredLocked(l.cfg.Load(), segs, now, min(uploaded, sealed, l.HighWatermark()), math.MaxInt64)
	l.mu.Unlock()
	next := segs[min(expired, len(segs)-1)].Base()
	return next, l.ioError(t.ensureSnapshot(next))
}
