// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"fmt"

	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/schema"
)

// lineage is what was last found out about whether the table has the rows that its offsets stand for.
type lineage struct {
	// isKnown is set once the head had the rows of the marker, which is the zero value for a table without one.
	isKnown bool
	marker  marker
	head    int64
	// checksum is what the next commit continues from.
	checksum uint32
}

// descent says whether a snapshot is an ancestor of the current one.
type descent int

const (
	descends descent = iota
	doesNotDescend
	// unknownDescent: the snapshots between the two have expired, or the catalog does not name parents, as Nessie does not.
	unknownDescent
)

func descentFrom(m *metadata.Metadata, id, sequenceNumber int64) descent {
	if m.CurrentSnapshotID == id {
		return descends
	}

	line := m.Ancestry(m.CurrentSnapshotID)
	for _, s := range line {
		switch {
		case s.ParentID != nil && *s.ParentID == id:
			return descends
		case s.ParentID == nil && s.SequenceNumber > sequenceNumber:
			return unknownDescent
		case s.SequenceNumber <= sequenceNumber+1:
			return doesNotDescend
		}
	}
	if len(line) == 0 {
		return doesNotDescend
	}
	return unknownDescent
}

// checkLineage refuses a table that was rolled back behind the snapshot with which the offsets were stored.
func (w *Writer) checkLineage(ctx context.Context) (err error) {
	m := w.table.Metadata
	found := lineage{isKnown: true, head: m.CurrentSnapshotID}
	if w.progress.marker != nil {
		found.marker, found.checksum = *w.progress.marker, w.progress.marker.Checksum
	}

	isSameMarker := w.lineage.isKnown && w.lineage.marker == found.marker
	switch {
	case isSameMarker && w.lineage.head == found.head:
		return nil
	case w.progress.marker == nil:
		found.checksum, err = w.sumRows(ctx)
		if err == nil && found.checksum != 0 && len(w.progress.Offsets) == 0 {
			return fmt.Errorf("%w: it has rows of a topic but lacks the property %s, so they would be written again; restore the "+
				"property, or use a new table", ErrUnsupported, offsetsProperty)
		}
	case isSameMarker && descentFrom(m, w.lineage.head, found.marker.SequenceNumber) == descends:
	default:
		err = w.checkMarker(ctx, found.marker)
	}

	if err == nil {
		w.lineage = found
	}
	return err
}

func (w *Writer) checkMarker(ctx context.Context, last marker) error {
	switch descentFrom(w.table.Metadata, last.SnapshotID, last.SequenceNumber) {
	case descends:
		return nil
	case doesNotDescend:
		return fmt.Errorf("%w behind the snapshot %d, so it lacks records that its offsets say it has; make that snapshot the current one "+
			"again, or use a new table", ErrRolledBack, last.SnapshotID)
	}

	sum, err := w.sumRows(ctx)
	if err == nil && sum != last.Checksum {
		return fmt.Errorf("%w, or another writer has deleted rows: it does not have the rows of the snapshot %d, and the snapshots that "+
			"would tell why have expired or are not shown; use a new table, or accept its rows by removing its property %s",
			ErrRolledBack, last.SnapshotID, markerProperty)
	}
	return err
}

// sumRows computes the checksum from the rows that the table has.
func (w *Writer) sumRows(ctx context.Context) (sum uint32, _ error) {
	columns := project(w.table.Metadata.Schema().Fields, []schema.Path{PartitionColumn, OffsetColumn})
	origin, ok := findOrigin(columns)
	if !ok {
		return 0, nil
	}

	err := w.contents.scan(ctx, w.table.Storage, columns, func(row []schema.Value) error {
		if at, ok := origin.in(row); ok {
			sum += at.checksum()
		}
		return nil
	})
	return sum, err
}
