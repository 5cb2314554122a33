// SPDX-License-Identifier: Apache-2.0

package table

const sourceSnapshotProperty = "gregor.source-snapshot"

// SourceSnapshot says whether a table of change events is known to have all rows of its source.
// It is empty for tables of other records, and can be for those of layout 1, unless such a table may have a gap that it does not show.
type SourceSnapshot string

// The topic shows no snapshot, the start of one that is under way, or a whole one.
const (
	SnapshotUnknown SourceSnapshot = "unknown"
	SnapshotBegun   SourceSnapshot = "begun"
	SnapshotSeen    SourceSnapshot = "seen"
)

// MayHideGap is for a table that may have skipped records without a trace. No snapshot repeats the deletes among those records.
const MayHideGap SourceSnapshot = "may-hide-gap"

// SetSourceSnapshot sets the value that the next commit stores.
func (w *Writer) SetSourceSnapshot(s SourceSnapshot) { w.sourceSnapshot = s }

// SourceSnapshot returns the value that was last set or stored.
func (w *Writer) SourceSnapshot() SourceSnapshot {
	if w.sourceSnapshot == "" && w.table != nil {
		return SourceSnapshot(w.table.Metadata.Properties[sourceSnapshotProperty])
	}
	return w.sourceSnapshot
}

// hasUnstoredDoubt is worth an empty commit, because its cause may be gone at the next start.
func (w *Writer) hasUnstoredDoubt() bool {
	return w.sourceSnapshot == MayHideGap && w.table.Metadata.Properties[sourceSnapshotProperty] == ""
}

// IsNew reports whether the table has stored no offset yet.
func (w *Writer) IsNew() bool { return len(w.progress.Offsets) == 0 }
