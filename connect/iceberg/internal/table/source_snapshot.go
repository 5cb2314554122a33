// SPDX-License-Identifier: Apache-2.0

package table

// sourceSnapshotProperty says whether a table of change events is known to have the rows that its source had before the first change.
// Tables of other records and those of release 0.5 lack the property.
const (
	sourceSnapshotProperty = "gregor.source-snapshot"
	snapshotUnknown        = "unknown"
	snapshotSeen           = "seen"
)

// ExpectSourceSnapshot precedes a change event. It has an effect only before the table's first commit.
func (w *Writer) ExpectSourceSnapshot() {
	if w.sourceSnapshot == "" && len(w.progress.Offsets) == 0 {
		w.sourceSnapshot = snapshotUnknown
	}
}

// NoteSourceSnapshot says that the topic has all rows of the source. The next commit stores that.
func (w *Writer) NoteSourceSnapshot() { w.sourceSnapshot = snapshotSeen }

// AwaitsSourceSnapshot reports whether a Writer has expected a snapshot, and none has noted one.
func (w *Writer) AwaitsSourceSnapshot() bool {
	if w.sourceSnapshot == "" && w.table != nil {
		return w.table.Metadata.Properties[sourceSnapshotProperty] == snapshotUnknown
	}
	return w.sourceSnapshot == snapshotUnknown
}
