// SPDX-License-Identifier: Apache-2.0

package table

// skippedProperty is "true" once the table's offsets have moved past a bad record.
const skippedProperty = "gregor.has-skipped"

// NoteSkipped says that a bad record is left out. The next commit stores that. In a table with a key
// this is also a gap, because the key's earlier row stays.
func (w *Writer) NoteSkipped() {
	w.hasNewSkip = true
	if w.isKeyed() {
		w.NoteGap()
	}
}

// HasSkipped reports whether any Writer has left out a bad record. A table of layout 1 may lack that note.
func (w *Writer) HasSkipped() bool {
	return w.hasNewSkip || (w.table != nil && w.table.Metadata.Properties[skippedProperty] == "true")
}
