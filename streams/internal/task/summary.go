// SPDX-License-Identifier: Apache-2.0

package task

import (
	"gregor/internal/protocol/streamsoffset"
	"gregor/streams/internal/format"
	"gregor/streams/internal/plan"
)

// notableWait is how long a wait for upstream tasks must have lasted to be reported. Shorter ones are part of live processing.
const notableWait = 2000

// openSummary prepares the parts of the summary that do not change.
func (t *Task) openSummary(p *plan.Plan) {
	t.summary.Task = streamsoffset.TaskID{Subtopology: int32(t.config.Subtopology), Partition: t.config.Partition}
	for _, sub := range p.Subtopologies {
		for _, source := range sub.Sources {
			t.summary.Sources += int64(t.config.Counts[source.Name])
		}
	}
	for _, at := range t.config.Committed {
		earlier, _ := format.ParseOffsetMetadata(at.Metadata).Summary(at.Offset)
		t.summary.Late = max(t.summary.Late, earlier.Late)
	}
}

// NotableWait is Waiting without the short waits.
func (t *Task) NotableWait() Wait {
	if w := t.Waiting(); t.now-w.Since >= notableWait {
		return w
	}
	return Wait{}
}

// withSummary adds the summary to a position if there is room. It is never a reason for a commit to fail.
func (t *Task) withSummary(at Position) Position {
	if !t.config.Summarize {
		return at
	}

	s := t.summary
	s.Late += t.stats.Late
	if w := t.NotableWait(); len(w.Tasks) > 0 {
		s.WaitsFor = streamsoffset.TaskID{Subtopology: int32(w.Tasks[0].Subtopology), Partition: w.Tasks[0].Partition}
		s.WaitingSince = w.Since
	}

	m := format.ParseOffsetMetadata(at.Metadata)
	m.SetSummary(at.Offset, s)
	if text := m.String(); len(text) <= maxMetadata {
		at.Metadata = text
	}
	return at
}
