// SPDX-License-Identifier: Apache-2.0

package store

import (
	"time"

	"gregor/internal/service/connect/tablesink"
)

// BacklogInterval is how often a task that keeps tables renews its sample. Each is a record in the status topic.
const BacklogInterval = time.Minute

// BacklogSample says what a task's tables lacked at a time. Times are in milliseconds.
type BacklogSample struct {
	// Overflow and OverflowAt are the summary and the last time of the values that fit no column.
	Overflow   string `json:"overflow,omitempty"`
	OverflowAt int64  `json:"overflow_at,omitempty"`

	At int64 `json:"at"`
	// HasGap and HasSkipped are as in tablesink.Backlog.
	HasGap     bool `json:"has_gap,omitempty"`
	HasSkipped bool `json:"has_skipped,omitempty"`
	tablesink.TableNames
	// Age is that of the oldest record that was not in its table. It is 0 if there was none, and -1 if that was unknown.
	Age int64 `json:"age"`
}

// Following returns the sample to store in the place of last. That is last itself while it is recent and says as much.
func (b BacklogSample) Following(last BacklogSample) BacklogSample {
	if (b.Overflow == "") != (last.Overflow == "") || b.TableNames != last.TableNames {
		return b
	}
	isRecent := b.At >= last.At && b.At-last.At < BacklogInterval.Milliseconds()

	// A task that has just started underestimates the age until it has read a record.
	isMuchOlder := b.Age > last.Age+BacklogInterval.Milliseconds()
	if isRecent && b.HasGap == last.HasGap && b.HasSkipped == last.HasSkipped && !isMuchOlder && (b.Age < 0) == (last.Age < 0) {
		return last
	}
	return b
}

// SetBacklog completes the status of a running task.
func (s *Status) SetBacklog(b tablesink.Backlog, now time.Time) {
	if b.State == 0 {
		return
	}

	s.Backlog = BacklogSample{At: now.UnixMilli(), Age: -1, HasGap: b.HasGap, HasSkipped: b.HasSkipped, TableNames: b.Names}
	if age, known := b.Age(now); known {
		s.Backlog.Age = age.Milliseconds()
	}
	if b.State >= tablesink.Late {
		// Each change is a record in the status topic, so the time is that of a whole minute.
		s.OldestPending = max(1, b.Oldest.Truncate(time.Minute).UnixMilli())
		s.Expiring = b.State == tablesink.Expiring
	}
}

// SetOverflow follows SetBacklog. all is nil for a task without tables.
func (s *Status) SetOverflow(all *tablesink.Overflows) {
	if all != nil {
		s.Backlog.Overflow, s.Backlog.OverflowAt = all.Summary(), all.LastMillis()
	}
}
