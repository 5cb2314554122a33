// SPDX-License-Identifier: Apache-2.0

package table

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"gregor/connect/iceberg/internal/manifest"
	"gregor/connect/iceberg/internal/metadata"
)

// edit is what a snapshot changes.
type edit struct {
	operation string
	added     []newFile
	removed   []*file
	// merged has manifests to rewrite although none of their files is removed.
	merged     []*listedManifest
	properties map[string]string
	// checksum is that of the rows after the edit.
	checksum uint32
}

// maxManifestEntries bounds what must be rewritten to remove one file.
const maxManifestEntries = 1000

// manifestKind is what the files of one manifest have in common.
type manifestKind struct {
	content manifest.Content
	specID  int32
}

// snapshotWriter writes the manifests of one attempt to commit.
type snapshotWriter struct {
	w        *Writer
	snapshot *metadata.Snapshot
	// entries has those that are not in a manifest yet.
	entries map[manifestKind][]manifest.Entry
	written []*listedManifest
}

// writeSnapshot writes the manifests and the list for an edit of the current snapshot, and returns the commit.
func (w *Writer) writeSnapshot(ctx context.Context, id int64, e *edit) (metadata.Change, error) {
	m := w.table.Metadata
	snapshot := &metadata.Snapshot{
		ID: id, SequenceNumber: m.LastSequenceNumber + 1, TimestampMillis: w.now().UnixMilli(),
		ManifestList: w.newLocation(metadataDir, "-list.avro"), Summary: w.contents.summary(e), SchemaID: new(m.CurrentSchemaID),
	}
	if m.CurrentSnapshotID != metadata.NoSnapshot {
		snapshot.ParentID = new(m.CurrentSnapshotID)
	}

	s := snapshotWriter{w: w, snapshot: snapshot, entries: map[manifestKind][]manifest.Entry{}}
	manifests, err := s.writeManifests(ctx, e)
	if err != nil {
		return metadata.Change{}, err
	}

	described := make([]manifest.Manifest, len(manifests))
	for i, listed := range manifests {
		described[i] = listed.Manifest
	}
	list, err := manifest.WriteList(snapshot, described)
	if err != nil {
		return metadata.Change{}, err
	}
	if err := w.put(ctx, snapshot.ManifestList, bytes.NewReader(list)); err != nil {
		return metadata.Change{}, err
	}

	// A manifest that has only deleted entries is in the list of the snapshot that wrote it, and in no later one.
	manifests = slices.DeleteFunc(manifests, func(m *listedManifest) bool { return len(m.files) == 0 })
	w.contents.expected = expectedSnapshot{parentList: w.contents.list, list: snapshot.ManifestList, manifests: manifests}

	properties := map[string]string{markerProperty: propertyText(marker{id, snapshot.SequenceNumber, e.checksum})}
	maps.Copy(properties, e.properties)
	return metadata.Change{Base: m, Snapshot: snapshot, Properties: properties, Expire: w.expired()}, nil
}

// writeManifests returns all manifests of the snapshot, the new ones first.
func (s *snapshotWriter) writeManifests(ctx context.Context, e *edit) ([]*listedManifest, error) {
	for _, f := range e.added {
		entry := manifest.Entry{
			Status: manifest.Added, SnapshotID: s.snapshot.ID, SequenceNumber: s.snapshot.SequenceNumber, File: f.DataFile,
		}
		if err := s.add(ctx, manifestKind{min(f.Content, manifest.PositionDeletes), f.specID}, entry); err != nil {
			return nil, err
		}
	}

	rewritten, removed := setOf(e.merged), map[string]bool{}
	for _, f := range e.removed {
		rewritten[f.manifest], removed[f.path] = true, true
	}
	var kept []*listedManifest
	for _, m := range s.w.contents.manifests {
		if !rewritten[m] {
			kept = append(kept, m)
			continue
		}
		if err := s.carryOver(ctx, m, removed); err != nil {
			return nil, err
		}
	}

	byKind := func(a, b manifestKind) int {
		return cmp.Or(cmp.Compare(a.content, b.content), cmp.Compare(a.specID, b.specID))
	}
	for _, kind := range slices.SortedFunc(maps.Keys(s.entries), byKind) {
		if err := s.flush(ctx, kind); err != nil {
			return nil, err
		}
	}
	return append(s.written, kept...), nil
}

// carryOver copies the entries of a manifest. Removed files get an entry too, by which other writers notice conflicts.
func (s *snapshotWriter) carryOver(ctx context.Context, m *listedManifest, removed map[string]bool) error {
	entries, err := readEntries(ctx, s.w.table.Storage, m.Manifest)
	if err != nil {
		return err
	}

	for _, entry := range entries {
		switch {
		case entry.Status == manifest.Deleted:
			continue
		case removed[entry.File.Path]:
			entry.Status, entry.SnapshotID = manifest.Deleted, s.snapshot.ID
		default:
			entry.Status = manifest.Existing
		}
		if err := s.add(ctx, manifestKind{m.Content, m.SpecID}, entry); err != nil {
			return err
		}
	}
	return nil
}

func (s *snapshotWriter) add(ctx context.Context, kind manifestKind, e manifest.Entry) error {
	s.entries[kind] = append(s.entries[kind], e)
	if len(s.entries[kind]) < maxManifestEntries {
		return nil
	}
	return s.flush(ctx, kind)
}

func (s *snapshotWriter) flush(ctx context.Context, kind manifestKind) error {
	entries, m := s.entries[kind], s.w.table.Metadata
	delete(s.entries, kind)

	spec := m.Spec(int(kind.specID))
	if err := manifest.CheckSpec(spec); err != nil {
		return err
	}
	content, described, err := manifest.Write(manifest.Header{
		Content: kind.content, Schema: m.Schema(), Spec: spec, SnapshotID: s.snapshot.ID, SequenceNumber: s.snapshot.SequenceNumber,
	}, entries)
	if err != nil {
		return err
	}

	described.Path = s.w.newLocation(metadataDir, "-manifest.avro")
	s.written = append(s.written, listManifest(described, entries))
	return s.w.put(ctx, described.Path, bytes.NewReader(content))
}

// summary returns the figures of a snapshot. Some readers answer a count of rows from them.
func (c *contents) summary(e *edit) map[string]string {
	var added, removed [len(c.totals)]total
	after := c.totals
	for _, f := range e.added {
		added[f.Content].add(1, f.Rows, f.Size)
		after[f.Content].add(1, f.Rows, f.Size)
	}
	for _, f := range e.removed {
		removed[f.content].add(1, f.rows, f.size)
		after[f.content].add(-1, f.rows, f.size)
	}

	const data, deletes = manifest.Data, manifest.PositionDeletes
	summary := map[string]string{"operation": e.operation}
	for name, n := range map[string]int64{
		"total-data-files": after[data].files, "total-records": after[data].rows,
		"total-files-size":   after[data].bytes + after[deletes].bytes,
		"total-delete-files": after[deletes].files, "total-position-deletes": after[deletes].rows, "total-equality-deletes": 0,
	} {
		summary[name] = strconv.FormatInt(n, 10)
	}

	for name, n := range map[string]int64{
		"added-data-files": added[data].files, "added-records": added[data].rows,
		"added-files-size":   added[data].bytes + added[deletes].bytes,
		"added-delete-files": added[deletes].files, "added-position-deletes": added[deletes].rows,
		"deleted-data-files": removed[data].files, "deleted-records": removed[data].rows,
		"removed-files-size":   removed[data].bytes + removed[deletes].bytes,
		"removed-delete-files": removed[deletes].files, "removed-position-deletes": removed[deletes].rows,
	} {
		if n != 0 {
			summary[name] = strconv.FormatInt(n, 10)
		}
	}
	return summary
}
