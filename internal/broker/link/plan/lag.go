// SPDX-License-Identifier: Apache-2.0

package plan

// lagClock finds the newest time at which the source had nothing that is not committed here. Timestamps of records
// cannot tell that, because producers choose them.
type lagClock struct {
	caughtUp  int64
	reached   bool  // the mirror has reached a high watermark of the source
	known     bool  // sourceEnd is set
	sourceEnd int64 // the source's high watermark, as last seen
	current   bool  // the source would have reported a change of sourceEnd
	marks     []mark
}

// mark is a high watermark of the source that the mirror has not reached yet.
type mark struct{ end, at int64 }

// maxMarks bounds the memory of a partition that is far behind.
const maxMarks = 16

func (c *lagClock) saw(end, at int64) {
	c.known, c.current = true, true
	c.sourceEnd = end
	if len(c.marks) == maxMarks {
		// The mark that is closest to the one before it tells least. The first stays, so that it is reached.
		drop := 1
		for i := 2; i < len(c.marks); i++ {
			if c.marks[i].at-c.marks[i-1].at < c.marks[drop].at-c.marks[drop-1].at {
				drop = i
			}
		}
		c.marks = append(c.marks[:drop], c.marks[drop+1:]...)
	}
	c.marks = append(c.marks, mark{end, at})
}

func (c *lagClock) settle(committed, heard int64) {
	n := 0
	for ; n < len(c.marks) && c.marks[n].end <= committed; n++ {
		c.caughtUp, c.reached = max(c.caughtUp, c.marks[n].at), true
	}
	c.marks = append(c.marks[:0], c.marks[n:]...)
	if c.current && committed >= c.sourceEnd {
		c.caughtUp = max(c.caughtUp, heard)
	}
}

// beginsEmpty notes that the mirror has no records, so none of them can be out of date.
func (c *lagClock) beginsEmpty(at int64) { c.caughtUp = max(c.caughtUp, at) }

func (c *lagClock) interrupt() { c.current = false }
