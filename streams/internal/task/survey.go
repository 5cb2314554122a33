// SPDX-License-Identifier: Apache-2.0

package task

import (
	"gregor/streams/internal/format"
	"gregor/streams/internal/plan"
)

// Survey says how far all tasks of the application had come. It is immutable.
type Survey struct {
	At      int64                 // a time before the survey began
	Sources map[string][]Surveyed // by topic and partition
}

// Surveyed describes one source partition.
type Surveyed struct {
	end       int64 // It was read after the commits of all tasks, and includes open transactions.
	behind    bool  // The committed offset is below the end.
	time      int64 // the greatest committed record time, or -1
	idleClock int64 // the committed idleClockMark, or 0
}

// NewSurveyed describes a partition by its committed position and its end offset.
func NewSurveyed(committed Position, end int64) Surveyed {
	m := format.ParseOffsetMetadata(committed.Metadata)
	return Surveyed{end: end, behind: max(committed.Offset, 0) < end, time: m.Time, idleClock: m.Marks[idleClockMark]}
}

// Times returns the progress of each task of a subtopology.
func (s *Survey) Times(sub *plan.Subtopology) (tasks []plan.TaskTime) {
	for _, source := range sub.Sources {
		for i, p := range s.Sources[source.Name] {
			if i == len(tasks) {
				tasks = append(tasks, plan.TaskTime{StreamTime: -1})
			}
			tasks[i].StreamTime = max(tasks[i].StreamTime, p.time)
			tasks[i].Behind = tasks[i].Behind || p.behind
		}
	}
	return tasks
}
