// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/connect/sql/internal/cdc/event"
)

// This file reports why an exact copy that keeps running may differ from its table.

// passingDoubt is how long the status shows a doubt that an ordinary ATTACH can have caused.
const passingDoubt = time.Hour

// doubts returns what the warnings and the status say about a table.
func (d definition) doubts(id string, hasPassingDoubt bool) (problems []string) {
	unknown := "it is unknown whether the copy of " + id + " has surplus rows, "
	const remedy = " the copy has more rows than the table, take the table off the connector's lists until the connector has caught " +
		"up, delete its topic and its copy, and put it back"
	switch {
	case d.MayHaveSurplus:
		problems = append(problems, unknown+"as a new partition may have been truncated or removed before the task could check it. If"+
			remedy+". If the copy is written by iceberg-sink from a topic with one partition, set "+event.TruncateProperty+"=follow instead")
	case hasPassingDoubt:
		problems = append(problems, unknown+"as an attached partition was written before the task could check it. That does no harm "+
			"unless the partition was detached in between. If it was, and"+remedy)
	}

	if len(d.Unlogged) > 0 {
		problems = append(problems, "the log lacks the changes of unlogged partitions, so the copy of "+id+" may differ from the table; "+
			"run: ALTER TABLE "+strings.Join(d.Unlogged, " SET LOGGED; ALTER TABLE ")+" SET LOGGED; unless "+event.TruncateProperty+
			"=follow is set, the task then fails until you copy the table anew")
	}
	return problems
}

func (i *incremental) reportDoubts(now time.Time) {
	var reasons []string
	for _, id := range slices.Sorted(maps.Keys(i.known)) {
		for _, problem := range i.known[id].doubts(id, now.Before(i.doubtedUntil[id])) {
			i.warn(problem, id)
			reasons = append(reasons, "an administrator, because "+problem)
		}
	}
	i.status.set(statusDoubts, strings.Join(reasons, ", and for "))
}
