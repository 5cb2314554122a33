// SPDX-License-Identifier: Apache-2.0

package table

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/datafile"
	"gregor/connect/iceberg/internal/manifest"
	"gregor/connect/iceberg/internal/schema"
)

// partition is a partition of the table, not of the topic.
type partition struct {
	specID   int32
	value    int32
	hasValue bool
}

func (p partition) compare(q partition) int {
	switch {
	case p.hasValue && !q.hasValue:
		return 1
	case !p.hasValue && q.hasValue:
		return -1
	}
	return cmp.Or(cmp.Compare(p.specID, q.specID), cmp.Compare(p.value, q.value))
}

// file is a data or delete file of the current snapshot.
type file struct {
	path           string
	content        manifest.Content
	isParquet      bool
	partition      partition
	rows, size     int64
	sequenceNumber int64
	manifest       *listedManifest

	// deleted has the rows of a data file that the delete files remove.
	deleted datafile.Positions
	// number is that of a data file in the index, or 0.
	number uint32
	// targets counts the rows that a delete file removes from each data file. It is nil until the file was read.
	targets map[*file]int64
	// isRemoved is set when the file leaves the table.
	isRemoved bool
	// isUnreadable is set when a merge has found that it cannot rewrite the file.
	isUnreadable bool
}

func (f *file) liveRows() int64 { return f.rows - f.deleted.Len() }

// appliesTo is the specification's rule for position deletes.
func (f *file) appliesTo(data *file) bool {
	return data.content == manifest.Data && data.partition == f.partition && data.sequenceNumber <= f.sequenceNumber
}

// listedManifest is a manifest with the files in it that are not deleted.
type listedManifest struct {
	manifest.Manifest
	files []*file
}

func listManifest(m manifest.Manifest, entries []manifest.Entry) *listedManifest {
	listed := &listedManifest{Manifest: m}
	for _, e := range entries {
		if e.Status == manifest.Deleted {
			continue
		}

		f := &file{
			path: e.File.Path, content: e.File.Content, isParquet: strings.EqualFold(e.File.Format, manifest.Parquet),
			partition: partition{specID: m.SpecID}, rows: e.File.Rows, size: e.File.Size,
			sequenceNumber: e.SequenceNumber, manifest: listed,
		}
		if v := e.File.Partition.Value; v != nil {
			f.partition.value, f.partition.hasValue = *v, true
		}
		listed.files = append(listed.files, f)
	}
	return listed
}

type total struct{ files, rows, bytes int64 }

func (t *total) add(sign, rows, bytes int64) {
	t.files += sign
	t.rows += sign * rows
	t.bytes += sign * bytes
}

// contents has the files of one snapshot. It moves to another snapshot by reading only the manifests that are new.
type contents struct {
	// list is the location of the snapshot's manifest list, or empty.
	list      string
	manifests []*listedManifest
	files     map[string]*file
	totals    [manifest.EqualityDeletes + 1]total
	// deletedRows is the sum of the data files' deleted rows, and deletedBytes the size of their sets.
	deletedRows  int64
	deletedBytes int
	// deletesVersion changes whenever deleted rows may have changed.
	deletesVersion int64
	// lastDeleteSequenceNumber is the greatest one that a delete file has had.
	lastDeleteSequenceNumber int64

	// unread has the delete files that are not in the data files' deleted rows yet.
	unread []*file
	// expected is the snapshot that the Writer has last tried to commit.
	expected expectedSnapshot
}

// expectedSnapshot saves reading what the Writer has written, and tells its own changes from those of others.
type expectedSnapshot struct {
	parentList, list string
	manifests        []*listedManifest
}

// difference is what has changed in the contents.
type difference struct {
	added, removed []*file
	// isForeign is set if files were changed by another writer, who may have changed rows in any way.
	isForeign bool
}

// moveTo makes the contents those of the table's current snapshot, except for reading new delete files. After an error
// of the store, nothing has changed.
func (c *contents) moveTo(ctx context.Context, t *catalog.Table) (difference, error) {
	var list string
	if current := t.Metadata.Current(); current != nil {
		list = current.ManifestList
		if list == "" {
			return difference{}, fmt.Errorf("%w: its current snapshot has no manifest list", ErrUnsupported)
		}
	}
	if list == c.list {
		return difference{}, nil
	}

	isOwn := list == c.expected.list && c.list == c.expected.parentList
	manifests := c.expected.manifests
	if !isOwn {
		var err error
		manifests, err = c.readManifests(ctx, t, list)
		if err != nil {
			return difference{}, err
		}
	}

	d, err := c.replace(manifests)
	c.list, c.expected = list, expectedSnapshot{}
	d.isForeign = !isOwn && len(d.added)+len(d.removed) > 0
	if d.isForeign && !c.onlyAppends(d) {
		c.forgetDeletes()
	}
	return d, err
}

func (c *contents) readManifests(ctx context.Context, t *catalog.Table, list string) (manifests []*listedManifest, _ error) {
	if list == "" {
		return nil, nil
	}
	described, err := readWhole(ctx, t.Storage, list, manifest.ReadList)
	if err != nil {
		return nil, err
	}

	known := map[string]*listedManifest{}
	for _, m := range c.manifests {
		known[m.Path] = m
	}
	for _, m := range described {
		if m.AddedFiles+m.ExistingFiles == 0 {
			continue
		}

		listed := known[m.Path]
		if listed == nil {
			if err := manifest.CheckSpec(t.Metadata.Spec(int(m.SpecID))); err != nil {
				return nil, err
			}
			entries, err := readEntries(ctx, t.Storage, m)
			if err != nil {
				return nil, err
			}
			listed = listManifest(m, entries)
		}
		manifests = append(manifests, listed)
	}
	return manifests, nil
}

// replace changes the manifests. A file that only moves to another manifest keeps what is known about it.
func (c *contents) replace(manifests []*listedManifest) (d difference, _ error) {
	if c.files == nil {
		c.files = map[string]*file{}
	}
	before, after := setOf(c.manifests), setOf(manifests)

	for _, m := range manifests {
		if before[m] {
			continue
		}
		for i, f := range m.files {
			known := c.files[f.path]
			switch {
			case f.content < manifest.Data || f.content > manifest.EqualityDeletes:
				return d, fmt.Errorf("%w: its file %s has an unknown kind of content", ErrUnsupported, f.path)
			case known == nil:
				c.add(f)
				d.added = append(d.added, f)
			case after[known.manifest]:
				return d, fmt.Errorf("%w: it lists the file %s twice; remove one of the entries", ErrUnsupported, f.path)
			default:
				known.manifest, known.sequenceNumber, m.files[i] = m, f.sequenceNumber, known
			}
		}
	}

	for _, m := range c.manifests {
		if after[m] {
			continue
		}
		for _, f := range m.files {
			if f.manifest == m {
				c.remove(f)
				d.removed = append(d.removed, f)
			}
		}
	}
	c.manifests = manifests
	return d, nil
}

func setOf[T comparable](values []T) map[T]bool {
	set := make(map[T]bool, len(values))
	for _, v := range values {
		set[v] = true
	}
	return set
}

func (c *contents) add(f *file) {
	c.files[f.path] = f
	c.totals[f.content].add(1, f.rows, f.size)
	if f.content == manifest.PositionDeletes {
		c.unread = append(c.unread, f)
		c.deletesVersion++
		c.lastDeleteSequenceNumber = max(c.lastDeleteSequenceNumber, f.sequenceNumber)
	}
}

func (c *contents) remove(f *file) {
	delete(c.files, f.path)
	c.totals[f.content].add(-1, f.rows, f.size)
	c.deletedRows -= f.deleted.Len()
	c.deletedBytes -= f.deleted.Bytes()
	f.isRemoved, f.deleted = true, datafile.Positions{}
}

// onlyAppends tells whether a difference only adds data files to which no delete file can apply.
func (c *contents) onlyAppends(d difference) bool {
	return len(d.removed) == 0 && !slices.ContainsFunc(d.added, func(f *file) bool {
		return f.content != manifest.Data || f.sequenceNumber <= c.lastDeleteSequenceNumber
	})
}

// forgetDeletes has all delete files read again, because another writer may have removed deletes or restored data files.
func (c *contents) forgetDeletes() {
	if c.deletedRows == 0 && c.totals[manifest.PositionDeletes].files == 0 {
		return
	}

	c.unread, c.deletedRows, c.deletedBytes = nil, 0, 0
	c.deletesVersion++
	for _, f := range c.all() {
		f.deleted, f.targets = datafile.Positions{}, nil
		if f.content == manifest.PositionDeletes {
			c.unread = append(c.unread, f)
		}
	}
}

// all returns the files in the order of their manifests.
func (c *contents) all() (files []*file) {
	for _, m := range c.manifests {
		files = append(files, m.files...)
	}
	return files
}

// readNewDeletes completes the deleted rows of the data files. It calls reserve whenever they have grown.
func (c *contents) readNewDeletes(ctx context.Context, s catalog.Storage, reserve func() error) error {
	for ; len(c.unread) > 0; c.unread = c.unread[1:] {
		f, targets := c.unread[0], map[*file]int64{}
		if f.isRemoved {
			continue
		}

		err := c.readDeletes(ctx, s, f, func(target *file, row int64) error {
			targets[target]++
			if target.deleted.Has(row) {
				return nil
			}
			c.deletedRows++
			c.deletedBytes += target.deleted.Add(row)
			return reserve()
		})
		if err != nil {
			return err
		}
		f.targets = targets
	}
	return nil
}

func (c *contents) checkDeletes() error {
	if c.totals[manifest.EqualityDeletes].files == 0 {
		return nil
	}
	return fmt.Errorf("%w: another writer has added equality deletes, which cannot be applied here; rewrite the table's data and "+
		"delete files so that none is left, or use a new table", ErrUnsupported)
}

// loadContents brings the contents up to date, and tells the index what it must read.
func (w *Writer) loadContents(ctx context.Context) error {
	d, err := w.contents.moveTo(ctx, w.table)
	if err != nil {
		return err
	}

	if w.isKeyed() && d.isForeign {
		w.keys.clear()
		w.keys.note(w.contents.all(), nil)
	} else if w.isKeyed() {
		w.keys.note(d.added, d.removed)
	}

	if err := w.contents.checkDeletes(); err != nil {
		return err
	}
	if err := w.reserveDeletes(); err != nil {
		return err
	}
	return w.contents.readNewDeletes(ctx, w.table.Storage, w.reserveDeletes)
}

// Scan calls visit with each row of the table's current snapshot. A row has a value for each column of the current
// schema, and is valid during the call.
func Scan(ctx context.Context, t *catalog.Table, visit func(row []schema.Value) error) error {
	var c contents
	if _, err := c.moveTo(ctx, t); err != nil {
		return err
	}
	if err := c.checkDeletes(); err != nil {
		return err
	}
	if err := c.readNewDeletes(ctx, t.Storage, func() error { return nil }); err != nil {
		return err
	}
	return c.scan(ctx, t.Storage, t.Metadata.Schema().Fields, visit)
}

func (c *contents) scan(ctx context.Context, s catalog.Storage, columns []schema.Field, visit func(row []schema.Value) error) error {
	for _, f := range slices.Backward(c.all()) {
		if f.content != manifest.Data {
			continue
		}
		err := readRows(ctx, s, f, columns, datafile.ReadBytes, func(_ int64, row []schema.Value) error { return visit(row) })
		if err != nil {
			return err
		}
	}
	return nil
}
