// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"math"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/broker/storage"
)

// logState is the input of the decisions in this file.
type logState struct {
	start, end int64
	stable     int64 // the last stable offset
	segments   []storage.SegmentInfo
	config     storage.LogConfig
	checkpoint int64 // where the last cleaning ended, or -1
	now        steady.Time
	// firstTimestamp returns the timestamp of a segment's first batch, in ms, or -1. It is called
	// only if max.compaction.lag.ms is set.
	firstTimestamp func(base int64) int64
}

// DirtyRange is the part of a log to be cleaned.
type DirtyRange struct {
	// From is the first dirty offset. UpTo is where cleaning must end: the base offset of a
	// segment.
	From, UpTo int64
	// Reset: the checkpoint was outside of the log.
	Reset bool
	// CleanBytes is the size of the log below From, DirtyBytes that of [From, UpTo).
	CleanBytes, DirtyBytes int64
	// Unfinished tells that the last cleaning ended within a segment, because its key map was full.
	Unfinished bool
	// Overdue is the time since the oldest dirty record exceeded max.compaction.lag.ms, or zero.
	Overdue time.Duration
}

// Ratio is the dirty share of the cleanable part.
func (d DirtyRange) Ratio() float64 {
	if d.CleanBytes+d.DirtyBytes == 0 {
		return 0
	}
	return float64(d.DirtyBytes) / float64(d.CleanBytes+d.DirtyBytes)
}

// shouldClean tells whether a log is to be cleaned now.
//
// Differs from Kafka, which does not continue an unfinished cleaning. The segment in which it ended counts as clean and as dirty,
// so one with more keys than the map holds would never exceed the default ratio again.
func (d DirtyRange) shouldClean(c storage.LogConfig) bool {
	return d.DirtyBytes > 0 && (d.Unfinished || d.Overdue > 0 || d.Ratio() > c.MinDirtyRatio)
}

// assess determines the range that may be cleaned.
func assess(s logState) DirtyRange {
	d := DirtyRange{From: s.checkpoint}
	if s.checkpoint < s.start || s.checkpoint > s.end {
		// The log was never cleaned, retention has deleted the checkpoint's offset, or the log has
		// lost its tail: then all of it counts as dirty.
		d.From, d.Reset = s.start, s.checkpoint >= 0
	}
	bound := s.stable
	for _, seg := range s.segments {
		young := s.config.MinCompactionLag > 0 && seg.Next > d.From &&
			seg.MaxTimestamp > s.now.UnixMilli()-s.config.MinCompactionLag.Milliseconds()
		if seg.Active || young || (seg.HasDamage && seg.Next > d.From) {
			bound = min(bound, seg.Base)
			break
		}
	}
	d.UpTo = d.From
	for _, seg := range s.segments {
		if seg.Next > bound || seg.Active {
			break
		}
		if seg.Base < d.From {
			d.CleanBytes += seg.Bytes
		}
		if seg.Next > d.From {
			d.DirtyBytes += seg.Bytes
			d.UpTo = seg.Next
			d.Unfinished = d.Unfinished || (seg.Base < d.From && d.From > s.start)
		}
	}
	d.Overdue = s.overdue(d)
	return d
}

func (s *logState) overdue(d DirtyRange) time.Duration {
	if s.config.MaxCompactionLag <= 0 {
		return 0
	}
	oldest := int64(math.MaxInt64)
	for _, seg := range s.segments {
		if seg.Next > d.From && !seg.Active {
			oldest = min(oldest, s.beginning(seg))
		}
	}
	if deadline := s.now.UnixMilli() - s.config.MaxCompactionLag.Milliseconds(); oldest < deadline {
		return time.Duration(deadline-oldest) * time.Millisecond
	}
	return 0
}

// beginning returns the time from which the age of a segment counts, in ms. Clients may send records without a timestamp.
func (s *logState) beginning(seg storage.SegmentInfo) int64 {
	switch first := s.firstTimestamp(seg.Base); {
	case first > 0:
		return first
	case seg.MaxTimestamp >= 0:
		return seg.MaxTimestamp
	}
	return seg.LastModified.UnixMilli()
}

// group divides the segments below upTo into runs that each fit into one segment, by bytes, by
// index size and by the 2^31 offsets that an index can span. Segments with damage stay unchanged,
// and belong to no group.
func group(segments []storage.SegmentInfo, upTo int64, c storage.LogConfig) [][]storage.SegmentInfo {
	var groups [][]storage.SegmentInfo
	var run []storage.SegmentInfo
	var bytes, index int64
	flush := func() {
		if len(run) > 0 {
			groups = append(groups, run)
		}
		run, bytes, index = nil, 0, 0
	}
	for _, seg := range segments {
		if seg.Base >= upTo || seg.Active {
			break
		}
		if seg.HasDamage {
			flush()
			continue
		}
		entries := indexSize(seg.Bytes, c)
		if len(run) > 0 && (bytes+seg.Bytes > c.SegmentBytes || index+entries > int64(c.IndexBytes) ||
			seg.Next-1-run[0].Base > math.MaxInt32) {
			flush()
		}
		run = append(run, seg)
		bytes, index = bytes+seg.Bytes, index+entries
	}
	flush()
	return groups
}

// indexSize is the maximum size of an index for n bytes of log: one entry of the larger kind, 12
// bytes, for each interval.
func indexSize(n int64, c storage.LogConfig) int64 {
	return (n/int64(max(1, c.IndexInterval)) + 1) * 12
}

// dirtiest chooses the log to clean next; ok is false if none should be cleaned.
func dirtiest(candidates []candidate) (best candidate, ok bool) {
	for _, c := range candidates {
		if c.dirty.shouldClean(c.log.Config()) && (!ok || c.dirty.Ratio() > best.dirty.Ratio()) {
			best, ok = c, true
		}
	}
	return best, ok
}

type candidate struct {
	log   Log
	dirty DirtyRange
}
