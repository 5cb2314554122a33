// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"

	"gregor/internal/base/bytesize"
	"gregor/internal/diagnose"
)

// Extent is what the leader of a partition holds. A figure that is not known is negative.
type Extent struct{ Start, End, Size int64 }

// Known tells whether the offsets are known.
func (e Extent) Known() bool { return e.Start >= 0 && e.End >= 0 }

// From returns the part that begins at an offset within the extent, as if all records had the same size.
func (e Extent) From(offset int64) Extent {
	if e.Size > 0 && e.End > e.Start {
		e.Size = int64(float64(e.Size) * float64(e.End-offset) / float64(e.End-e.Start))
	}
	e.Start = offset
	return e
}

// Deletion adds up the records that a plan deletes. The zero value is none.
type Deletion struct {
	records int64
	size    float64
	unsized bool // the size of some of the records is not known
	unknown int  // partitions whose records cannot be counted
}

// DeletionOfAll counts all records of some partitions.
func DeletionOfAll(partitions []Extent) (d Deletion) {
	for _, p := range partitions {
		d.Add(p, p.End)
	}
	return d
}

// Add counts the records before an offset, which is negative if it is not known, with the partition's average size.
func (d *Deletion) Add(p Extent, before int64) {
	if !p.Known() || before < 0 {
		d.unknown++
		return
	}
	records := min(before, p.End) - p.Start
	if records <= 0 {
		return
	}
	d.records += records
	d.unsized = d.unsized || p.Size < 0
	d.size += float64(p.Size) * float64(records) / float64(p.End-p.Start)
}

// String says "up to", because the records are counted by their offsets.
func (d Deletion) String() string {
	size := "size unknown"
	if !d.unsized {
		size = bytesize.Text(int64(d.size))
	}
	known := fmt.Sprintf("up to about %s (%s)", diagnose.Count(d.records, "record"), size)
	switch {
	case d == Deletion{}:
		return "no records"
	case d.unknown == 0:
		return known
	case d.records > 0:
		return known + " and an unknown number in " + diagnose.Count(d.unknown, "partition")
	}
	return "an unknown number of records"
}
