// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"slices"

	"gregor/streams/internal/plan"
)

// Without a repartition, a live task takes a table's row as soon as the row arrives. A later record
// finds the row, even if the record's time is earlier. A merging task holds the row until the upstream
// tasks have caught up, and meanwhile such a record would overtake the row.
//
// Never holding rows is no solution, because the records of a backlog would find the rows of their
// future. What tells the two cases apart is when a record entered the application:
//
//  1. A task knows a moment after which a record of a user's topic was written, if the task had
//     fetched to the end of the partition then. That is the record's entry time. A backlog has none.
//  2. The stamp carries the entry time through repartitions.
//  3. Before a task takes a record, it takes the rows that it had fetched before the record's entry time.
//     If those rows have waited for long, the application is not caught up, and the order of time stays.
//
// For example, a row with the time 12:00:01 is fetched at 12:00:01.0 and held. An order with the time
// 12:00:00 enters at 12:00:01.2, and so comes after the row. In a backlog the order comes first.

const (
	// liveWait is how long a row can be held, apart from two commit intervals, while the application counts as caught up.
	liveWait = 5000
	// maxArrivals limits the memory of an input that waits for long.
	maxArrivals = 1024
	// microsPerMilli converts the task's times to those of an Arrival, which must tell two fetches apart.
	microsPerMilli = 1000
)

// Arrival says when some records came into their partition, in Unix microseconds.
type Arrival struct {
	After int64 // 0 if it is not known
	By    int64
}

// arrivalBelow is the Arrival of the records between the previous element of Input.arrivals and an offset.
type arrivalBelow struct {
	Arrival
	end int64
}

// openRows is called after openLanes.
func (t *Task) openRows(p *plan.Plan) {
	for _, in := range t.inputs {
		for _, other := range t.inputs {
			// With a positive MaxIdle, a row waits for older records without a repartition too.
			if slices.Contains(p.Rows[in.node], other.node) && len(t.merger.inputs) > 0 && t.config.MaxIdle == 0 {
				in.rows = append(in.rows, other)
			}
		}
		in.firstOnTie = p.FirstOnTie[in.node]
		in.needsEntry = len(in.rows) > 0 || slices.ContainsFunc(t.merger.sinks, func(s mergedSink) bool { return s.beforeLookups })
	}
}

// Arrived is called after AddBatches, and describes the records that were new.
func (in *Input) Arrived(a Arrival) {
	if !in.needsEntry && len(in.task.merger.inputs) == 0 {
		return
	}
	if in.lanes != nil {
		in.lanes.Heard(a.By / microsPerMilli)
	}

	position := in.Position()
	in.arrivals = in.arrivals[in.arrivalIndex(position):]
	switch last := len(in.arrivals) - 1; {
	case in.end <= position, last >= 0 && in.arrivals[last].end >= in.end:
	case len(in.arrivals) == maxArrivals:
		in.arrivals[last].By, in.arrivals[last].end = a.By, in.end
	default:
		in.arrivals = append(in.arrivals, arrivalBelow{a, in.end})
	}
}

func (in *Input) arrivalIndex(offset int64) int {
	i, _ := slices.BinarySearchFunc(in.arrivals, offset+1, func(a arrivalBelow, end int64) int { return cmp.Compare(a.end, end) })
	return i
}

// arrivalOf returns the zero value if nothing is known about an offset.
func (in *Input) arrivalOf(offset int64) Arrival {
	if i := in.arrivalIndex(offset); i < len(in.arrivals) {
		return in.arrivals[i].Arrival
	}
	return Arrival{}
}

// arrived returns when the task fetched the first record, in milliseconds. If that is not known, it returns the present.
func (in *Input) arrived() int64 {
	if by := in.arrivalOf(in.parsed[0].Offset).By; by > 0 {
		return by / microsPerMilli
	}
	return in.task.now
}

// entryTime returns that of the first record, or 0 if the record has none.
func (in *Input) entryTime() int64 {
	switch {
	case !in.needsEntry:
		return 0
	case !in.node.Source.Repartition:
		return in.arrivalOf(in.parsed[0].Offset).After
	case in.lanes != nil: // The clock of the writer may be ahead.
		return min(in.lanes.HeadEntry(), in.arrivalOf(in.parsed[0].Offset).By)
	}
	return 0
}

// putRowsFirst begins step 3 for the first record of next, and reports whether there are such rows.
func (t *Task) putRowsFirst(next *Input, entered int64) bool {
	recently := (t.now - liveWait - 2*t.config.CommitEvery) * microsPerMilli
	if entered <= max(recently, 0) || t.merger.rowsFirst || !t.merger.on {
		return false
	}

	for _, in := range next.rows {
		pending := in.arrivals[in.arrivalIndex(in.Position()):]
		if len(pending) == 0 || pending[0].After <= max(recently, 0) {
			continue
		}
		for i := 0; i < len(pending) && pending[i].By < entered; i++ {
			in.rowsBelow, t.merger.rowsFirst = pending[i].end, true
		}
		if in.lanes != nil && in.rowsBelow > 0 {
			in.lanes.UseOffsetOrderBelow(in.rowsBelow)
			in.lanesChanged()
		}
	}
	return t.merger.rowsFirst
}

// endRowsFirst returns to the order of time if the rows of step 3 are processed.
func (t *Task) endRowsFirst() {
	if slices.ContainsFunc(t.inputs, func(in *Input) bool { return max(in.Position(), 0) < in.rowsBelow }) {
		return
	}
	t.merger.rowsFirst = false
	for _, in := range t.inputs {
		in.rowsBelow = 0
	}
}
