// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"time"

	"gregor/internal/broker/storage/segment"
)

// A tiered log (LogConfig.Tiered) has only the newest part of its partition. Its Start is the local start: what lies below
// is in a store that this package does not know. Its retention is the local one, and deletes only what is uploaded.

// uploadedEnd returns the offset up to which a tiered log may delete segments. It is called without a lock.
func (l *Log) uploadedEnd() int64 {
	if ask := l.dir.cfg.Events.Uploaded; ask != nil && l.cfg.Load().Tiered {
		return ask(l)
	}
	return 0
}

// rollForUploadLocked rolls the only segment of a tiered log if local retention would delete it, because only rolled segments
// are uploaded.
func (l *Log) rollForUploadLocked(cfg *LogConfig, now time.Time) error {
	if !cfg.Tiered || len(*l.segs.Load()) > 1 {
		return nil
	}
	size, _ := l.active.End()
	if size > 0 && (cfg.RetentionBytes == 0 || l.pastRetention(cfg, l.active, now)) {
		return l.rollLocked(l.end.Load())
	}
	return nil
}

// pastRetention tells whether a segment is older than the log's retention. In a tiered log, one with a timestamp in the future
// is as old as its file, as in Kafka (KAFKA-20609). Its records stay in the store, whose retention goes by their timestamps.
func (l *Log) pastRetention(cfg *LogConfig, s *segment.Segment, now time.Time) bool {
	if cfg.Retention < 0 {
		return false
	}
	if cfg.Tiered && l.newestTimestamp(s) > now.UnixMilli() {
		return now.Sub(s.Modified()) > cfg.Retention
	}
	return l.olderThan(s, cfg.Retention, now)
}

func (l *Log) newestTimestamp(s *segment.Segment) int64 {
	newest := s.MaxTime().Timestamp
	for _, m := range l.times.misstated(l.liveRange(s)) {
		newest = max(newest, m.MaxTimestamp)
	}
	return newest
}

// IsOlder tells whether all segments with offsets in [from, upTo) are older than age, after their timestamps were verified.
func (l *Log) IsOlder(from, upTo int64, age time.Duration, now time.Time) bool {
	l.checkTimesOfOld(from, age, now)
	for _, s := range *l.segs.Load() {
		if size, next := s.End(); size > 0 && next > from && s.Base() < upTo && !l.olderThan(s, age, now) {
			return false
		}
	}
	return true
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
func (l *Log) prepareLocalRetention(now time.Time, uploaded int64) (int64, error) {
	if uploaded <= l.start.Load() || l.dir.Full() {
		return uploaded, nil
	}
	l.mu.Lock()
	segs, sealed := *l.segs.Load(), l.sealedUpTo
	expired := l.expiredLocked(l.cfg.Load(), segs, now, min(uploaded, sealed, l.hw.Load()))
	l.mu.Unlock()
	next := segs[min(expired, len(segs)-1)].Base()
	return next, l.ioError(l.ensureSnapshot(next))
}
