// SPDX-License-Identifier: Apache-2.0

package verdict

import "gregor/internal/protocol/expect"

// Condition is what a batch requires of one key.
type Condition struct {
	Key []byte
	// Expected is the offset of the key's last record, or expect.None.
	Expected int64
	// Last is the offset of the key's last record from From on. It is expect.Unknown until the caller finds one.
	Last int64

	record int32
	// overtaken is set if an earlier record of the batch has the key, and is not in the same group.
	overtaken bool
}

// From returns the first offset that must be searched. Older records cannot change the verdict.
func (c *Condition) From() int64 { return max(c.Expected, 0) }

// HasNewerRecord tells whether a record after the expected one was found.
func (c *Condition) HasNewerRecord() bool { return c.Last > c.Expected }

// Conflict refuses a batch because the condition of one record does not hold.
type Conflict struct {
	expect.Conflict
	Record int32 // the index in the batch
}

// Judge returns nil, a *Conflict, or a *Misuse if an expected offset does not exist yet. The log has
// the offsets from start to before end, and each key before the first conflict has been searched up to end.
func Judge(conditions []Condition, start, end int64) error {
	for _, c := range conditions {
		if c.Expected >= end {
			return misuse(c.record, "%s names offset %d, which does not exist yet: the partition's next offset is %d",
				expect.Header, c.Expected, end)
		}
	}

	for _, c := range conditions {
		if last := c.lastRetained(start); last != c.Expected {
			return &Conflict{Conflict: expect.Conflict{Expected: c.Expected, Last: last}, Record: c.record}
		}
	}
	return nil
}

// lastRetained returns an offset, expect.None, or expect.Unknown for something other than Expected.
func (c *Condition) lastRetained(start int64) int64 {
	switch {
	case c.overtaken:
		return expect.Unknown
	case c.Last >= start:
		return c.Last
	case c.From() <= start:
		return expect.None
	}
	return expect.Unknown
}
