// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"gregor/connect"
	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/rows"
)

// keyFieldsProperty has the names of the key's fields as a JSON array.
const keyFieldsProperty = "gregor.key-fields"

// freeKeysProperty is "true" for a table of layout 2 that began with plain JSON in its keys and values.
const freeKeysProperty = "gregor.free-keys"

// checkKey lets plain JSON have keys of any form, each of which is a row of its own, as it is in a compacted topic. With a schema or
// with change events, another form means that the same rows have got new keys. So it does after a change of the converter.
func (w *topicWriter) checkKey(r *connect.Record, change rows.Change) error {
	isPlain := r.Key.Schema == nil && r.Value.Schema == nil && !isCaptured(r, change)
	if w.table.Columns() == nil {
		w.keys.areFree = isPlain && w.table.Version() > 1
	} else if isPlain && w.keys.areFree {
		return nil
	}
	return w.keys.use(change.KeyFields)
}

// keyRecorder is the catalog of one table with upserts. It stores with the table what identifies its rows. A key with other
// fields, as after a column was renamed, matches none of the rows, which would then never be updated or deleted.
type keyRecorder struct {
	catalog.Catalog
	// stored is the table's property, as it was last read. It is empty while the table has none.
	stored string
	// wanted is what a table without the property gets. It is empty before the first record that is upserted.
	wanted string
	// fields are those in wanted.
	fields []string
	// isFixed is set once a row with such a key has been written.
	isFixed bool
	// areFree is the value of freeKeysProperty that the table has, or will be created with.
	areFree bool
}

// use precedes each upsert or delete. An error is the fault of the record.
func (k *keyRecorder) use(fields []string) error {
	if k.wanted == "" || !slices.Equal(fields, k.fields) {
		text, err := json.Marshal(append([]string{}, fields...))
		if err != nil {
			return err
		}
		// A table that was made elsewhere gets the property with its first commit. Until then the first key counts.
		if k.stored == "" && k.wanted != "" && k.isFixed {
			return changedKey(string(text), k.wanted)
		}
		k.wanted, k.fields = string(text), slices.Clone(fields)
	}

	if k.stored != "" && k.stored != k.wanted {
		return changedKey(k.wanted, k.stored)
	}
	return nil
}

func changedKey(found, stored string) error {
	return fmt.Errorf("the key has the fields %.300s, but the table's rows have keys with %.300s; restore the key with the transform "+
		"ReplaceField$Key or with key.converter, or fill a new table (%s) from a topic that has only the new keys", found, stored, nameSetting)
}

func (k *keyRecorder) note(t *catalog.Table, err error) (*catalog.Table, error) {
	if err == nil {
		k.stored = t.Metadata.Properties[keyFieldsProperty]
		k.areFree = t.Metadata.Properties[freeKeysProperty] == "true"
	}
	return t, err
}

func (k *keyRecorder) with(properties map[string]string) map[string]string {
	all := map[string]string{keyFieldsProperty: k.wanted}
	maps.Copy(all, properties)
	return all
}

func (k *keyRecorder) Load(ctx context.Context, name catalog.Name) (*catalog.Table, error) {
	return k.note(k.Catalog.Load(ctx, name))
}

func (k *keyRecorder) Create(ctx context.Context, name catalog.Name, d metadata.Definition) (*catalog.Table, error) {
	d.Properties = k.with(d.Properties)
	if k.areFree {
		d.Properties[freeKeysProperty] = "true"
	}
	return k.note(k.Catalog.Create(ctx, name, d))
}

func (k *keyRecorder) Commit(ctx context.Context, name catalog.Name, c metadata.Change) (*catalog.Table, error) {
	if k.stored == "" && k.isFixed && c.Snapshot != nil {
		c.Properties = k.with(c.Properties)
	}
	return k.note(k.Catalog.Commit(ctx, name, c))
}

// Publish and Prune implement catalog.Maintained, which embedding would hide.
func (k *keyRecorder) Publish(ctx context.Context, name catalog.Name) error {
	if maintained, ok := k.Catalog.(catalog.Maintained); ok {
		return maintained.Publish(ctx, name)
	}
	return nil
}

func (k *keyRecorder) Prune(ctx context.Context, name catalog.Name) error {
	if maintained, ok := k.Catalog.(catalog.Maintained); ok {
		return maintained.Prune(ctx, name)
	}
	return nil
}

var _ catalog.Maintained = (*keyRecorder)(nil)
