// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage/epoch"
)

// Policy is what a topic's settings and state say about its objects.
type Policy struct {
	Tiered, Backup bool
	Compacted      bool
	CopyDisabled   bool
	// Restoring: its objects are copied from a backup, so nothing is uploaded or expires.
	Restoring bool
	// These concern tiered topics; -1 is no limit.
	RetentionMs, RetentionBytes int64
	CopyLagMs, CopyLagBytes     int64
	// AheadMs is message.timestamp.after.max.ms.
	AheadMs int64
	// CompactionLagMs is max.compaction.lag.ms. It is 0 or less if compaction has no deadline.
	CompactionLagMs int64
}

// Uploads tells whether the topic has objects.
func (p Policy) Uploads() bool { return p.Tiered || p.Backup }

// Local is the state of a leader's log.
type Local struct {
	Start, End            int64
	HighWatermark, Stable int64
	Segments              []Segment
	Epochs                []epoch.Entry
	// CleanedBeyondCopy: the log was compacted above the uploaded end, while backups were off on this broker or uploads had
	// stalled. Tombstones for keys in the copy may be gone.
	CleanedBeyondCopy bool
	// MissingInCopy: the log has records again for which the copy may have a loss marker.
	MissingInCopy bool
	// CopiedAt is when the first object of the log's copy was uploaded, in ms since 1970. It is 0 if that time is not known.
	CopiedAt int64
}

// Segment is a local segment.
type Segment struct {
	Range
	Bytes  int64
	Time   int64 // its largest timestamp, or else when it was last written
	Rolled bool
}

// EpochAt returns the leader epoch of an offset, or -1.
func (l *Local) EpochAt(offset int64) int32 { return EpochAt(l.Epochs, offset) }

// above returns the segments that end above an offset. The first is cut there, and its size estimated.
func (l *Local) above(offset int64) (segments []Segment) {
	for _, s := range l.Segments {
		if s.Next <= max(offset, s.First) {
			continue
		}
		if s.First < offset {
			s.Bytes = int64(float64(s.Bytes) * float64(s.Next-offset) / float64(s.Next-s.First))
			s.First = offset
		}
		segments = append(segments, s)
	}
	return segments
}

func totalBytes(segments []Segment) (bytes int64) {
	for _, s := range segments {
		bytes += s.Bytes
	}
	return bytes
}

// split cuts [first, next) at the ends of segments. Offsets below the first segment belong to it.
func (l *Local) split(first, next int64) (ranges []Range) {
	for _, s := range l.above(first) {
		if first >= next {
			break
		}
		ranges = append(ranges, Range{first, min(s.Next, next)})
		first = s.Next
	}
	return ranges
}

// Lag returns the rolled segments that are not uploaded, and their bytes.
func (l *Local) Lag(p meta.Pointer) (segments int, bytes int64) {
	for _, s := range l.above(p.End) {
		if s.Rolled {
			segments++
			bytes += s.Bytes
		}
	}
	return segments, bytes
}
