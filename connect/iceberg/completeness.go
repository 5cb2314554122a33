// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/connect/iceberg/internal/table"
	"gregor/internal/service/connect/tablesink"
)

// This file decides whether a table is complete once it has all records of its topic. How far the
// table is behind the topic is a separate question, which backlog.go answers.

// tableFacts is what a task knows about a table, apart from the records that are waiting.
type tableFacts struct {
	name    string
	upserts bool
	// hasGap is set if the table may differ from its topic permanently.
	hasGap bool
	// hasSkipped is set if the sink has skipped a bad record. With upserts, that also is a gap.
	hasSkipped bool
	// snapshot is the evidence of the topic's records. It is empty unless they are change events.
	snapshot table.SourceSnapshot
	// awaitsFirstEvent is set while the table is empty and its topic may be one of change events.
	awaitsFirstEvent bool
}

// completeness combines the facts with the verdict of the topic's source. The first matching row
// decides:
//
//	facts                                           result
//	the table has a gap                             incomplete
//	the table only appends, so it copies no source  complete
//	the source says incomplete                      incomplete
//	the source says unknown, or is not running      unknown
//	a table of layout 1 may hide a gap              unknown
//	the source says filling                         filling
//	the last record does not vouch for the topic    filling
//	the topic shows no whole snapshot               unknown
//	the topic has had no record                     unknown
//	anything else                                   complete
//
// The last row is reached with a whole snapshot, or with records that are not change events, whose
// topic is itself the original. A source that says complete cannot overrule the records, because
// the table may not have got as far as that source.
func (f tableFacts) completeness(source tablesink.Verdict) tablesink.Verdict {
	switch {
	case f.hasGap:
		return tablesink.Verdict{State: tablesink.CopyIncomplete}
	case !f.upserts:
		return tablesink.Verdict{State: tablesink.CopyComplete}
	case source.State == tablesink.CopyIncomplete, source.State == tablesink.CopyUnknown:
		return source
	case f.snapshot == table.MayHideGap:
		return tablesink.Verdict{State: tablesink.CopyUnknown, Reason: "the table has not recorded whether it has skipped records"}
	case source.State == tablesink.CopyFilling:
		return source
	case f.snapshot == table.SnapshotBegun:
		return tablesink.Verdict{State: tablesink.CopyFilling, Reason: tablesink.NoSnapshotReason}
	case f.snapshot != "" && f.snapshot != table.SnapshotSeen, f.snapshot == "" && f.awaitsFirstEvent:
		return tablesink.Verdict{State: tablesink.CopyUnknown, Reason: tablesink.NoSnapshotReason}
	}
	return tablesink.Verdict{State: tablesink.CopyComplete}
}

// judgedTable is a table with the verdict of its source.
type judgedTable struct {
	tableFacts
	source tablesink.Verdict
}

// withTables adds to a backlog what the status says about the completeness of the tables.
func withTables(all tablesink.Backlog, tables []judgedTable) tablesink.Backlog {
	slices.SortFunc(tables, func(a, b judgedTable) int { return strings.Compare(a.name, b.name) })

	var withGap, inDoubt []string
	for _, t := range tables {
		all.HasSkipped = all.HasSkipped || t.hasSkipped
		switch v := t.completeness(t.source); v.State {
		case tablesink.CopyIncomplete:
			withGap = append(withGap, t.name)
			all.Names.GapReason = cmp.Or(all.Names.GapReason, v.Reason)
		case tablesink.CopyComplete:
			isUnconfirmed := t.snapshot != "" && t.source.State != tablesink.CopyComplete
			all.Names.IsUnconfirmed = all.Names.IsUnconfirmed || isUnconfirmed
		default:
			inDoubt = append(inDoubt, t.name)
			if all.Names.DoubtReason == "" || all.Names.DoubtReason == tablesink.NoSnapshotReason {
				all.Names.DoubtReason = v.Reason // An empty table must not hide a failed source.
			}
		}
	}

	all.HasGap = len(withGap) > 0
	all.Names.WithGap, all.Names.WithoutSnapshot = listTables(withGap), listTables(inDoubt)
	return all
}

// listTables keeps the status short, however many tables a task has. The names are sorted.
func listTables(names []string) string {
	const maxListed = 10
	names = slices.Compact(names)
	if len(names) > maxListed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), len(names)-maxListed)
	}
	return strings.Join(names, ", ")
}
