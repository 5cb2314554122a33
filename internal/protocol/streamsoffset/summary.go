// SPDX-License-Identifier: Apache-2.0

package streamsoffset

import (
	"cmp"
	"fmt"
)

// The marks of a Summary. No store has a name that begins with a slash.
const (
	offsetMark   = "/r" // the offset with which the summary was committed
	taskMark     = "/i"
	sourcesMark  = "/k"
	lateMark     = "/l" // It is left out while it is zero.
	upstreamMark = "/w" // This and the next are left out unless the task waits.
	sinceMark    = "/s"
)

// TaskID names a task.
type TaskID struct{ Subtopology, Partition int32 }

func (id TaskID) String() string { return fmt.Sprintf("%d_%d", id.Subtopology, id.Partition) }

// Compare orders tasks by subtopology and partition.
func (id TaskID) Compare(other TaskID) int { return cmp.Compare(id.mark(), other.mark()) }

func (id TaskID) mark() int64 { return int64(id.Subtopology)<<32 | int64(id.Partition) }

func taskOf(mark int64) TaskID { return TaskID{int32(mark >> 32), int32(mark)} }

// Summary is what a task tells the tools. It travels with the offsets, because those can be read for both kinds of groups,
// without a connection to an instance, and after the application has stopped.
type Summary struct {
	Task    TaskID
	Sources int64 // the source partitions of the whole application, by which a reader knows whether it sees all
	Late    int64 // the late records of this task and its earlier owners

	WaitsFor     TaskID // an upstream task, unless WaitingSince is 0
	WaitingSince int64  // Unix milliseconds
}

// SetSummary adds a summary to the marks that are committed with an offset.
func (m Metadata) SetSummary(offset int64, s Summary) {
	m.Marks[offsetMark] = offset
	m.Marks[taskMark] = s.Task.mark()
	m.Marks[sourcesMark] = s.Sources
	if s.Late > 0 {
		m.Marks[lateMark] = s.Late
	}
	if s.WaitingSince > 0 {
		m.Marks[upstreamMark], m.Marks[sinceMark] = s.WaitsFor.mark(), s.WaitingSince
	}
}

// Summary reports whether a summary was written for this offset. Java commits the marks that it has found again with later
// offsets, and so do some tools.
func (m Metadata) Summary(offset int64) (s Summary, current bool) {
	written, found := m.Marks[offsetMark]
	return Summary{
		Task: taskOf(m.Marks[taskMark]), Sources: m.Marks[sourcesMark], Late: m.Marks[lateMark],
		WaitsFor: taskOf(m.Marks[upstreamMark]), WaitingSince: m.Marks[sinceMark],
	}, found && written == offset
}
