// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"testing"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/internal/testing/assert"
)

// withoutHistory shows one snapshot of another engine, which has no parent.
type withoutHistory struct {
	catalog.Catalog
	files *metadata.Snapshot
}

func (c withoutHistory) Load(ctx context.Context, name catalog.Name) (*catalog.Table, error) {
	t := *assert.Must(c.Catalog.Load(ctx, name))
	m := *t.Metadata
	m.Snapshots = []metadata.Snapshot{{ID: 7, SequenceNumber: m.LastSequenceNumber + 1, ManifestList: c.files.ManifestList}}
	m.CurrentSnapshotID, t.Metadata = 7, &m
	return &t, nil
}

func TestTheRowsDecideIfASnapshotHasNoParent(t *testing.T) {
	l := newLake(t)
	o := l.options(nil)
	k := l.start(o).put(1, "a").save()
	first := l.load().Metadata.Current()
	k.put(2, "b").save()

	o.Catalog = withoutHistory{l.catalog, l.load().Metadata.Current()}
	assert.Must(Open(l.ctx, o)).Close()

	o.Catalog = withoutHistory{l.catalog, first}
	_, err := Open(l.ctx, o)
	wantError(t, "with a row missing", err, ErrRolledBack, "does not have the rows")
}
