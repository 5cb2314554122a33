// SPDX-License-Identifier: Apache-2.0

package streamsoffset

// The marks of a Progress.
const (
	heldMark      = "/h" // It is left out while no result is held.
	announcedMark = "/p" // This and the next are left out unless the task is beyond its committed offset.
	baseMark      = "/b" // the offset with which announcedMark was committed
)

// Progress is what a task tells the readers of its merged topics about one of its sources.
type Progress struct {
	Offset int64 // The task has sent the results of the records below this offset, except those that it holds.
	Clock  int64 // MergeState.Clock
	// HeldUntil is the least merge time of the results that the task holds until the idle clock releases them, or 0.
	HeldUntil int64
}

// SetProgress replaces the progress in the metadata that is committed with an offset.
func (m *Metadata) SetProgress(committed int64, p Progress) {
	if m.Merge == nil {
		m.Merge = new(MergeState)
	}
	if m.Marks == nil {
		m.Marks = map[string]int64{}
	}
	m.Merge.Clock = p.Clock

	delete(m.Marks, heldMark)
	delete(m.Marks, announcedMark)
	delete(m.Marks, baseMark)
	if p.HeldUntil > 0 {
		m.Marks[heldMark] = p.HeldUntil
	}
	if p.Offset > committed {
		m.Marks[announcedMark], m.Marks[baseMark] = p.Offset, committed
	}
}

// Progress returns what metadata says together with its offset. Java commits old marks again, but
// without the merge state, and a tool may commit all of the metadata with another offset.
func (m Metadata) Progress(committed int64) Progress {
	if m.Merge == nil {
		return Progress{Offset: committed, Clock: -1}
	}
	p := Progress{Offset: committed, Clock: m.Merge.Clock, HeldUntil: m.Marks[heldMark]}
	if m.Marks[baseMark] == committed {
		p.Offset = max(committed, m.Marks[announcedMark])
	}
	return p
}
