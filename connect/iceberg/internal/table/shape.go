// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/manifest"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/schema"
)

// Shape describes rows. It stays valid as long as its Writer.
type Shape struct {
	fields []schema.Field
	origin originFields
	key    keyFields

	// The rest is renewed with the table's layout and the draft. timePositions is nil if rows lack the partitioning column.
	layout        layout
	generation    int
	binding       *schema.Binding
	timePositions []int
}

// layout identifies how new files are written.
type layout struct {
	schemaID, specID int
	// period is empty if the table is not partitioned. sourceID and isDate describe the partitioning column.
	period   Period
	sourceID int
	isDate   bool
}

func layoutOf(m *metadata.Metadata) (layout, error) {
	spec := m.Spec(m.DefaultSpecID)
	if err := manifest.CheckSpec(spec); err != nil {
		return layout{}, err
	}
	l := layout{schemaID: m.CurrentSchemaID, specID: spec.ID}
	if len(spec.Fields) == 0 {
		return l, nil
	}

	l.period, l.sourceID = Period(spec.Fields[0].Transform), spec.Fields[0].SourceID
	source, _, _ := schema.Find(m.Schema().Fields, schema.PathOf(m.Schema().Fields, l.sourceID))
	if !l.period.accepts(source.Type.Kind) {
		return layout{}, fmt.Errorf("%w: it is partitioned by the %s of a column of type %s", ErrUnsupported, l.period, source.Type)
	}
	l.isDate = source.Type.Kind == schema.Date
	return l, nil
}

func (p Period) accepts(k schema.Kind) bool {
	return k == schema.Timestamp || k == schema.TimestampTZ || (k == schema.Date && p == Day)
}

func (s *Shape) partitionOf(row []schema.Value) (partition, error) {
	p := partition{specID: int32(s.layout.specID)}
	v := schema.At(row, s.timePositions)
	if v.IsNull() {
		return p, nil
	}

	unit := time.Hour.Microseconds()
	switch {
	case s.layout.isDate:
		unit = 1
	case s.layout.period == Day:
		unit *= 24
	}
	n := v.Int() / unit
	if v.Int()%unit < 0 {
		n--
	}

	p.value, p.hasValue = int32(n), true
	if int64(p.value) != n {
		return p, fmt.Errorf("%w: its time is too far from 1970 to have a partition by %s", ErrBadRow, s.layout.period)
	}
	return p, nil
}

// originFields has the positions of PartitionColumn and OffsetColumn in rows.
type originFields struct{ partition, offset []int }

func findOrigin(fields []schema.Field) (o originFields, ok bool) {
	partition, partitionAt, _ := schema.Find(fields, PartitionColumn)
	offset, offsetAt, _ := schema.Find(fields, OffsetColumn)
	isInteger := partition.Type.Kind == schema.Int || partition.Type.Kind == schema.Long
	return originFields{partitionAt, offsetAt}, isInteger && offset.Type.Kind == schema.Long
}

// in returns false for a row that another writer has added.
func (o originFields) in(row []schema.Value) (Origin, bool) {
	partition, offset := schema.At(row, o.partition), schema.At(row, o.offset)
	return Origin{int32(partition.Int()), offset.Int()}, !partition.IsNull() && !offset.IsNull()
}

// project returns the columns without the fields that are on none of the paths.
func project(columns []schema.Field, paths []schema.Path) (kept []schema.Field) {
	for _, f := range columns {
		var below []schema.Path
		for _, path := range paths {
			if len(path) > 0 && path[0] == f.Name {
				below = append(below, path[1:])
			}
		}

		if f.Type.Kind == schema.Struct {
			f.Type.Fields = project(f.Type.Fields, below)
		}
		if len(below) > 0 {
			kept = append(kept, f)
		}
	}
	return kept
}

// Columns returns the table's columns, or nil while it does not exist.
func (w *Writer) Columns() []schema.Field {
	if w.table == nil {
		return nil
	}
	return w.table.Metadata.Schema().Fields
}

// Shape prepares for rows with these fields. It creates the table, or adds and widens columns in the draft.
func (w *Writer) Shape(ctx context.Context, fields []schema.Field) (*Shape, error) {
	origin, ok := findOrigin(fields)
	if !ok {
		return nil, w.fail(fmt.Errorf("%w: it lacks the int %s or the long %s", ErrBadRow, PartitionColumn, OffsetColumn))
	}
	key, err := findKey(fields, w.options.Key)
	if err != nil {
		return nil, w.fail(fmt.Errorf("%w: %w", ErrBadRow, err))
	}

	if err := w.fail(w.create(ctx, fields)); err != nil {
		return nil, err
	}

	s := &Shape{fields: fields, origin: origin, key: key}
	if err := w.fail(w.bind(s)); err != nil {
		return nil, err
	}
	return s, nil
}

// create makes the table if there is none.
func (w *Writer) create(ctx context.Context, fields []schema.Field) error {
	if w.failure != nil || w.table != nil {
		return w.failure
	}

	d, err := w.define(fields)
	if err != nil {
		return err
	}
	_, err = w.options.Catalog.Create(ctx, w.options.Name, d)
	if err != nil && !errors.Is(err, metadata.ErrConflict) && !errors.Is(err, catalog.ErrExists) {
		return err
	}
	if err := w.refresh(ctx); err != nil {
		return err
	}

	switch {
	case w.table == nil:
		return fmt.Errorf("it is not found after its creation: %w", metadata.ErrConflict)
	case w.Version() != w.options.Version:
		return fmt.Errorf("%w: another task has just created the table with layout %d", ErrBadRow, w.Version())
	}
	return nil
}

// bind makes the draft hold rows of a shape.
func (w *Writer) bind(s *Shape) error {
	if err := w.extendDraft(s.fields); err != nil {
		return err
	}

	s.layout, s.generation = w.layout, w.draft.generation
	s.binding = schema.Bind(w.draft.columns, s.fields)
	_, s.timePositions, _ = schema.Find(s.fields, schema.PathOf(w.Columns(), w.layout.sourceID))
	return nil
}

// PartitionNames returns the names of the table's partition fields, which no column may have.
func (w *Writer) PartitionNames() (names []string) {
	if w.table == nil {
		return []string{w.options.Period.fieldName()}
	}

	for _, spec := range w.table.Metadata.Specs {
		for _, p := range spec.Fields {
			names = append(names, p.Name)
		}
	}
	return names
}

func (p Period) fieldName() string { return "_" + string(p) }

// checkPartitionNames refuses a column with the name of a partition field, for which Java's library cannot load the table.
func checkPartitionNames(specs []metadata.Spec, columns []schema.Field) error {
	for _, spec := range specs {
		for _, p := range spec.Fields {
			isTaken := func(f schema.Field) bool { return f.ID != p.SourceID && strings.EqualFold(f.Name, p.Name) }
			if slices.ContainsFunc(columns, isTaken) {
				return fmt.Errorf("%w: %q is the name of the table's partition field; rename the record's field", ErrBadRow, p.Name)
			}
		}
	}
	return nil
}

// define describes a new table for rows with some fields.
func (w *Writer) define(fields []schema.Field) (d metadata.Definition, _ error) {
	columns, _, err := schema.Evolve(nil, 0, fields)
	if err != nil {
		return d, err
	}
	identifier := w.options.Key
	if w.options.Identifier != nil {
		identifier = []schema.Path{w.options.Identifier}
	}
	for _, path := range identifier {
		columns = schema.Require(columns, path)
		f, _, _ := schema.Find(columns, path)
		d.Schema.IdentifierIDs = append(d.Schema.IdentifierIDs, f.ID)
	}
	d.Schema.Fields = columns

	d.Spec.Fields = []metadata.PartitionField{}
	if by, period := w.options.PartitionBy, w.options.Period; len(by) > 0 {
		source, _, _ := schema.Find(columns, by)
		if !period.accepts(source.Type.Kind) {
			return d, fmt.Errorf("%w: the table is to be partitioned by the %s of %q, which must be a timestamp, or a date for days; "+
				"the record has %s there", ErrBadRow, period, by.String(), source.Type)
		}
		d.Spec.Fields = append(d.Spec.Fields, metadata.PartitionField{
			SourceID: source.ID, ID: metadata.FirstPartitionID, Name: period.fieldName(), Transform: string(period),
		})
	}

	d.Properties = map[string]string{}
	maps.Copy(d.Properties, w.options.Properties)
	maps.Copy(d.Properties, w.identity())
	for _, name := range []string{offsetsProperty, caughtUpProperty, markerProperty, deletedKeysProperty, logStartsProperty} {
		delete(d.Properties, name)
	}
	if w.logStarts != nil {
		d.Properties[logStartsProperty] = propertyText(w.logStarts)
	}
	return d, checkPartitionNames([]metadata.Spec{d.Spec}, columns)
}
