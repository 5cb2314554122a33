// SPDX-License-Identifier: Apache-2.0

package streamsapp

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/protocol/streamsoffset"
)

// GoingBack says whether Java would continue without repeating records.
type GoingBack string

// The answers.
const (
	Safe    GoingBack = "safe"
	Unsafe  GoingBack = "unsafe"
	Unknown GoingBack = "unknown"
)

// Progress is what the tasks of package streams have committed about themselves. Java commits none of it.
type Progress struct {
	LateRecords int64          `json:"late_records"` // -1 if no task reports
	Complete    bool           `json:"all_tasks_report"`
	GoingBack   GoingBack      `json:"going_back"`
	Tasks       []TaskProgress `json:"tasks"`
}

// TaskProgress describes one task.
type TaskProgress struct {
	Task        string `json:"task"`
	LateRecords int64  `json:"late_records"`
	WaitsFor    string `json:"waits_for,omitempty"` // an upstream task
	WaitingMs   int64  `json:"waiting_ms,omitempty"`
}

// ReadProgress reads the committed offsets of an application. After an error, the result says that all is unknown.
func ReadProgress(ctx context.Context, cl *kgo.Client, id string, members int) (Progress, error) {
	offsets, err := kadm.NewClient(cl).FetchOffsets(ctx, id)
	return progressOf(offsets.Sorted(), members, time.Now().UnixMilli()), err
}

func progressOf(offsets []kadm.OffsetResponse, members int, now int64) Progress {
	p := Progress{LateRecords: -1, GoingBack: Unknown, Tasks: []TaskProgress{}}
	summaries := map[streamsoffset.TaskID]streamsoffset.Summary{}
	seen := map[int64]int64{} // by Summary.Sources, which differs in the offsets that an earlier topology has left
	for _, o := range offsets {
		m := streamsoffset.Parse(o.Metadata)
		if m.Merge != nil && len(m.Merge.Lanes.Ahead) > 0 {
			p.GoingBack = Unsafe
		}
		s, current := m.Summary(o.At)
		if !current {
			continue
		}

		seen[s.Sources]++
		p.Complete = p.Complete || seen[s.Sources] == s.Sources
		if other := summaries[s.Task]; s.Late > other.Late || (s.Late == other.Late && s.WaitingSince >= other.WaitingSince) {
			summaries[s.Task] = s
		}
	}

	// A running instance may commit gaps at any moment, and brokers leave out the topics that the user may not describe.
	if p.GoingBack == Unknown && members == 0 && p.Complete {
		p.GoingBack = Safe
	}
	for _, id := range slices.SortedFunc(maps.Keys(summaries), streamsoffset.TaskID.Compare) {
		s := summaries[id]
		t := TaskProgress{Task: id.String(), LateRecords: s.Late}
		if s.WaitingSince > 0 && members > 0 {
			t.WaitsFor, t.WaitingMs = s.WaitsFor.String(), max(0, now-s.WaitingSince)
		}
		p.LateRecords = max(p.LateRecords, 0) + s.Late
		p.Tasks = append(p.Tasks, t)
	}
	return p
}

// Notable returns the tasks that have had late records, or that wait.
func (p Progress) Notable() []TaskProgress {
	return slices.DeleteFunc(slices.Clone(p.Tasks), func(t TaskProgress) bool { return t.LateRecords == 0 && t.WaitsFor == "" })
}

// ExplainGoingBack returns the answer with its reason, or "" if nothing shows that the application uses package streams.
func (p Progress) ExplainGoingBack(members int) string {
	switch {
	case p.GoingBack == Safe:
		return "safe"
	case p.GoingBack == Unsafe && members > 0:
		return "not safe at the moment; stop all instances when they have no lag, and check again"
	case p.GoingBack == Unsafe:
		return "not safe, records would be processed twice; first run the current release until it has no lag"
	case len(p.Tasks) == 0:
		return ""
	case members > 0:
		return "unknown until the group has no members"
	}
	return "unknown, because some tasks have not reported or their topics are hidden from this user"
}
