// SPDX-License-Identifier: Apache-2.0

package finished

import (
	"slices"
	"time"
)

// historySteps is the number of marks that cover one gregor.retention.finished.ms. A deletion is late by one step at most.
const historySteps = 32

// history tells since when the records of a partition have been finished. Its marks ascend in both fields.
//
// The times are readings of the monotonic clock. They never leave the process, so a wrong wall clock cannot shorten the wait.
type history []mark

// mark says that every round since a time has found all records below an offset finished.
type mark struct {
	since time.Time
	below int64
}

// note adds what a round has found, and returns the lowest finished offset throughout the last wait, or 0 if the history is shorter.
func (h *history) note(now time.Time, finished int64, wait time.Duration) int64 {
	marks := *h
	n := len(marks)
	switch higher := slices.IndexFunc(marks, func(m mark) bool { return m.below >= finished }); {
	case higher >= 0:
		// After a reset, the records from the new position on must wait again. Those below it have stayed finished.
		marks = marks[:higher+1]
		marks[higher].below = finished
	case n >= 2 && marks[n-1].since.Sub(marks[n-2].since) < wait/historySteps:
		marks[n-1] = mark{now, finished} // The records of the replaced mark count as finished from now on.
	default:
		marks = append(marks, mark{now, finished})
	}

	isDue := func(m mark) bool { return now.Sub(m.since) >= wait }
	for len(marks) > 1 && isDue(marks[1]) {
		marks = marks[1:]
	}
	*h = marks
	if !isDue(marks[0]) {
		return 0
	}
	return marks[0].below
}
