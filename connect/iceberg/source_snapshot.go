// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"slices"

	"gregor/connect"
	"gregor/connect/iceberg/internal/rows"
	"gregor/internal/service/connect/tablesink"
)

// This file finds out whether a topic of change events has all rows of its source.
//
// Offset 0 does not prove that, because the topic may have been deleted and created again. Nor does a missing snapshot prove the
// opposite, because the source's table may have been empty. So the table is written, but is not called complete without evidence.

// contextHeader is on Debezium's records even after a transform has unwrapped them.
const contextHeader = "__debezium.context.connectorName"

func hasHeader(r *connect.Record, name string) bool {
	return slices.ContainsFunc(r.Headers, func(h connect.Header) bool { return h.Key == name })
}

func isCaptured(r *connect.Record, change rows.Change) bool {
	return change.IsEvent || hasHeader(r, contextHeader)
}

func (w *topicWriter) lookForSnapshot(r *connect.Record, change rows.Change) {
	if !w.upserts || !isCaptured(r, change) {
		return
	}

	w.table.ExpectSourceSnapshot()
	if w.table.AwaitsSourceSnapshot() && showsWholeTable(r, change) {
		w.table.NoteSourceSnapshot()
	}
}

// showsWholeTable does not trust an incremental snapshot, which may have a filter or have begun in the deleted topic.
func showsWholeTable(r *connect.Record, change rows.Change) bool {
	switch member(member(r.Value.Value, "source"), "snapshot") {
	case "first", "first_in_data_collection":
		return true
	case "last", "last_in_data_collection":
		if r.Offset == 0 { // The only row of a table is marked as the last one.
			return true
		}
	}
	return change.Op == rows.Truncate || hasHeader(r, tablesink.WholeTableHeader)
}

func member(object any, name string) any {
	if fields, ok := object.(connect.Struct); ok {
		return fields.Get(name)
	}
	members, _ := object.(map[string]any)
	return members[name]
}
