// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"gregor/streams/internal/store"
)

// A window lives by stream time, but brokers count retention by the clock, from the timestamps of the records. With
// hourly windows, the changelog has a retention of 25 hours. So the brokers delete the changelog of an open window at
// once if its records are three days old, and also when the input or the application pauses for a weekend.
//
// Newer timestamps do not help. A restore takes an entry's time from its record. Additional tombstones with the current
// time are compacted away, and nobody writes them during an outage. So the library applies retention itself:
//
//  1. It adds retentionHold to the topic's retention.ms, so that the brokers delete nothing. 90000000 becomes
//     1000000090000000, from which every instance can tell that the library has done this, and what the retention was.
//  2. The owner of a task deletes the records that are older than that retention by the committed stream time.
//
// The changelog of a versioned store loses its history to compaction in the same way. Only brokers can compact, so the
// library lengthens min.compaction.lag.ms by as much as stream time is behind the clock.
//
// The topology that a streams group sees keeps Java's settings, because the other members compare it with theirs.
//
// Differs from Kafka, whose changelogs lose open windows and retained versions in these cases.

// The settings that the library adjusts.
const (
	RetentionSetting     = "retention.ms"
	CompactionLagSetting = "min.compaction.lag.ms"
)

const (
	retentionHold = 1_000_000_000_000_000 // about 31,700 years

	// compactionStep is the unit by which a compaction lag is lengthened. The margin of the changelog covers the rest.
	// The odd millisecond tells such a lag from one that an administrator has chosen.
	compactionStep = changelogMargin/2 + 1
)

// ChangelogRetention returns how long the changelog of windows or versions keeps a record by default.
func (s *Store) ChangelogRetention() int64 { return s.Layout.Retention + changelogMargin }

// ExpiresByStreamTime reports whether the library applies the retention of the changelog, which a program can prevent
// with settings of its own.
func (s *Store) ExpiresByStreamTime() bool {
	return s.Layout.Segmented() && !s.Unlogged && s.Settings[RetentionSetting] == "" && s.Settings["cleanup.policy"] != "compact"
}

// CompactsByStreamTime reports whether the library adjusts the compaction lag of the changelog.
func (s *Store) CompactsByStreamTime() bool {
	return s.Layout.Kind == store.Versioned && !s.Unlogged && s.Settings[CompactionLagSetting] == ""
}

// Retention is the retention.ms of a changelog of windows.
type Retention int64

// ByClock reports whether the brokers delete records.
func (r Retention) ByClock() bool { return r >= 0 && r < retentionHold }

// Held returns the setting with which the library applies a retention that was ByClock.
func (r Retention) Held() Retention { return retentionHold + max(r, 1) }

// ByStreamTime returns the retention that the library has to apply, if there is one.
func (r Retention) ByStreamTime() (millis int64, ok bool) {
	return int64(r - retentionHold), r > retentionHold && r < 2*retentionHold
}

// TaskTime is how far a task has come.
type TaskTime struct {
	StreamTime int64 // -1 before the first record
	Behind     bool  // There are records that the task has not committed.
}

// CompactionLag returns the min.compaction.lag.ms that keeps the history of a versioned store in all its tasks. It leaves
// a value that the library has not derived. An idle task counts only if all are, or it would stop compaction for the others.
func (s *Store) CompactionLag(current, now int64, tasks []TaskTime) int64 {
	usual := s.ChangelogRetention()
	if current < usual || (current-usual)%compactionStep != 0 {
		return current
	}

	var reached int64
	for _, t := range tasks {
		reached = max(reached, t.StreamTime)
	}
	for _, t := range tasks {
		if t.Behind {
			reached = min(reached, t.StreamTime)
		}
	}
	return usual + max(0, now-reached)/compactionStep*compactionStep
}

// HasCertainTasks reports whether every coordinator derives the same number of tasks, in whatever order it takes the subtopologies.
func (s *Subtopology) HasCertainTasks(partitions map[string]int32) bool {
	if !slices.ContainsFunc(s.Sources, func(t *Topic) bool { return t.Repartition && t.Partitions == 0 }) {
		return true
	}
	for _, n := range partitions {
		if n != s.Tasks(partitions) {
			return false
		}
	}
	return true
}
