// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"math"
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
)

// Times says where the largest timestamp of an entry is from. It may be from the headers of compressed batches,
// which clients may have left unset or wrong. A footer always goes by the headers, so that its bytes follow from the batches.
type Times uint8

const (
	// TimesUnchecked means that it is from headers which were not compared with the records.
	TimesUnchecked Times = iota
	// TimesRight means that all headers agree with their records.
	TimesRight
	// TimesMisstated means that it is from the records, and that the timestamps in the footer cannot be used.
	TimesMisstated
)

// TimeCheck finds the largest timestamp of the records in some batches. The zero value has seen none.
type TimeCheck struct {
	newest             int64
	hasTime, misstated bool
}

// Add notes a batch. It reads the records unless the header is known to be right.
func (c *TimeCheck) Add(v batch.View, knownRight bool) {
	newest := v.MaxTimestamp()
	if !knownRight && v.MayMisstateTime() {
		newest, _ = v.CheckRecords() // Of unreadable records only the header is known.
	}

	c.newest = max(c.newest, newest)
	c.hasTime = c.hasTime || newest >= 0
	c.misstated = c.misstated || newest != v.MaxTimestamp()
}

// Newest returns the largest timestamp, or batch.NoTimestamp.
func (c *TimeCheck) Newest() int64 {
	if !c.hasTime {
		return batch.NoTimestamp
	}
	return c.newest
}

// Checked returns the entry with the result of a check of all its batches.
func (e Entry) Checked(c TimeCheck) Entry {
	e.MaxTimestamp, e.Times = c.Newest(), TimesRight
	if c.misstated {
		e.Times = TimesMisstated
	}
	return e
}

// NewestPossible bounds the timestamps of the entry's records. aheadMs is by how much the topic lets one be ahead of the clock.
func (e Entry) NewestPossible(aheadMs int64) int64 {
	if e.Times != TimesUnchecked {
		return e.MaxTimestamp
	}
	return max(e.MaxTimestamp, e.Uploaded+min(aheadMs, math.MaxInt64-e.Uploaded))
}

// AllChecked tells whether none of the entries needs a TimeCheck.
func AllChecked(entries []Entry) bool {
	return !slices.ContainsFunc(entries, func(e Entry) bool { return e.Times == TimesUnchecked })
}

func withChecks(entries []Entry, checks map[meta.ObjectName]TimeCheck) []Entry {
	if len(checks) == 0 {
		return entries
	}

	entries = slices.Clone(entries)
	for i, e := range entries {
		if c, ok := checks[e.Name]; ok {
			entries[i] = e.Checked(c)
		}
	}
	return entries
}

// encodeUpload puts Times into the number that has the time of the upload. The number is negative unless the entry
// is unchecked.
func encodeUpload(e Entry) int64 {
	if e.Times == TimesUnchecked {
		return e.Uploaded
	}
	return -(2*e.Uploaded + int64(e.Times))
}

func decodeUpload(n int64) (uploaded int64, _ Times) {
	if n >= 0 {
		return n, TimesUnchecked
	}
	n = -(n + 1)
	return n / 2, TimesRight + Times(n%2)
}
