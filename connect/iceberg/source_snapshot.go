// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"slices"
	"strings"

	"gregor/connect"
	"gregor/connect/iceberg/internal/rows"
	"gregor/connect/iceberg/internal/table"
	"gregor/internal/service/connect/tablesink"
)

// This file collects the evidence of a topic's change events that the topic has all rows of its
// source. completeness.go judges that evidence.
//
// A start at offset 0 proves nothing, because the topic may have been deleted and created again.
// A missing snapshot proves nothing either, because the source's table may have been empty.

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

	state := w.table.SourceSnapshot()
	if state == table.MayHideGap && change.Op != rows.Truncate {
		return
	}
	if state == table.MayHideGap || (state == "" && w.table.IsNew()) {
		state = table.SnapshotUnknown
	}
	w.table.SetSourceSnapshot(evidenceOf(r, change).follow(state, w.completeMark))
}

// doubtUnrecordedGaps is for a table of layout 1 with upserts, which may lack a record of the gaps that were
// accepted. It stores where the topic began, but only if the sink has created the table.
func (w *topicWriter) doubtUnrecordedGaps() {
	if !w.upserts || w.table.Version() > 1 || w.table.IsNew() || w.table.SourceSnapshot() != "" {
		return
	}
	if _, hasStart := w.table.LogStart(0); !hasStart || w.acceptsGaps() {
		w.table.SetSourceSnapshot(table.MayHideGap)
	}
}

// awaitsFirstEvent is true for a topic without records, which may be a topic of change events that
// was just created again.
func (w *topicWriter) awaitsFirstEvent() bool {
	isEmpty := w.table.IsNew() && !w.table.Pending().Any
	return isEmpty && w.task.config.String(rows.EnvelopeSetting) != string(rows.NoEnvelope)
}

// evidence is what a change event says about its topic.
type evidence struct {
	// isStart is set if the table needs no earlier record.
	isStart bool
	// mark is a value of tablesink.WholeTableHeader. Without that header, it is derived from source.snapshot.
	mark string
}

// evidenceOf does not trust an incremental snapshot without the header, which may have a filter or have begun in a deleted topic.
func evidenceOf(r *connect.Record, change rows.Change) evidence {
	snapshot, _ := member(member(r.Value.Value, "source"), "snapshot").(string)
	e := evidence{isStart: change.Op == rows.Truncate || strings.HasPrefix(snapshot, "first"), mark: tablesink.TableComplete}
	for _, h := range r.Headers {
		if h.Key == tablesink.WholeTableHeader {
			e.mark = textOf(h.Data)
			return e
		}
	}

	switch snapshot {
	case "true", "first_in_data_collection": // The mark "first" may be on a table's only row.
		e.mark = tablesink.TableFilling
	case "last", "last_in_data_collection": // So may these.
		e.isStart = r.Offset == 0
	}
	return e
}

// follow trusts the end of a snapshot for another topic, such as the source of a mirror, only if this topic has its start too.
func (e evidence) follow(state table.SourceSnapshot, completeMark string) table.SourceSnapshot {
	switch {
	case e.mark == completeMark:
		return table.SnapshotSeen
	case !e.isStart && (state == "" || state == table.SnapshotUnknown):
		return state
	case e.mark == tablesink.TableFilling:
		return table.SnapshotBegun
	case strings.HasPrefix(e.mark, tablesink.TableComplete):
		return table.SnapshotSeen
	}
	return state
}

// textOf accepts what any header converter makes of a text.
func textOf(d connect.Data) string {
	if raw, ok := d.Value.([]byte); ok {
		return string(raw)
	}
	text, _ := d.Value.(string)
	return text
}

func member(object any, name string) any {
	if fields, ok := object.(connect.Struct); ok {
		return fields.Get(name)
	}
	members, _ := object.(map[string]any)
	return members[name]
}
