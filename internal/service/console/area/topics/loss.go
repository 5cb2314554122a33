// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"fmt"

	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/service/console/area/groups"
	"gregor/internal/service/console/route"
)

// Loss adds up the records that a plan deletes. The zero value is none.
type Loss struct {
	records int64
	size    float64
	unsized bool // the size of some of the records is not known
	unknown int  // partitions whose records cannot be counted
}

// Add counts the records before an offset, which may be Unknown, with the partition's average size.
func (l *Loss) Add(p *observe.Partition, before int64) {
	if !p.Current() || before < 0 {
		l.unknown++
		return
	}
	records := min(before, p.End) - p.Start
	if records <= 0 {
		return
	}
	l.records += records
	l.unsized = l.unsized || p.Size < 0
	l.size += float64(p.Size) * float64(records) / float64(p.End-p.Start)
}

// Describe puts a word such as "about" before the figures.
func (l *Loss) Describe(about string) string {
	size := "size unknown"
	if !l.unsized {
		size = diagnose.Size(int64(l.size))
	}
	known := fmt.Sprintf("%s %s (%s)", about, diagnose.Count(l.records, "record"), size)
	switch {
	case l.unknown == 0:
		return known
	case l.records > 0:
		return known + " and an unknown number in " + diagnose.Count(l.unknown, "partition")
	}
	return "an unknown number of records"
}

// LossWarning says who uses a topic whose records are to be deleted.
func LossWarning(c *route.Call, s *observe.Snapshot, t *observe.Topic) string {
	warning := "This cannot be undone."
	var reading []string
	for _, g := range groups.ReadersOf(s, c.Visible(), t.Name) {
		if g.Members > 0 {
			reading = append(reading, g.ID)
		}
	}
	if len(reading) > 0 {
		warning += " It is being read by " + diagnose.List(reading) + "."
	}
	if t.Written > 0 {
		warning += " Producers are writing to it."
	}
	if t.Internal {
		warning += " The cluster itself needs this topic."
	}
	return warning
}
