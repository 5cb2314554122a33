// SPDX-License-Identifier: Apache-2.0

package datafile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"gregor/connect/iceberg/internal/schema"
)

// ErrLayout marks a file that does not store its columns as Iceberg specifies, such as one that was imported without ids.
var ErrLayout = errors.New("the file does not have Iceberg's layout")

// Read calls visit with each row of a file, in order. A row has a value for each of columns, and is valid during the
// call. Columns that the file lacks are null, and those that were widened have the wider type.
func Read(from io.ReaderAt, size int64, columns []schema.Field, visit func(row []schema.Value) error) error {
	return ReadWithin(from, size, columns, ReadBytes, visit)
}

// ReadBytes is the size of Read's buffers together.
const ReadBytes = 4 << 20

// ReadWithin is Read with buffers of another size. Each column also holds its current page.
func ReadWithin(from io.ReaderAt, size int64, columns []schema.Field, bufferBytes int, visit func(row []schema.Value) error) error {
	bufferBytes = min(1<<20, max(4<<10, bufferBytes/max(1, countLeaves(columns))))
	file, err := parquet.OpenFile(from, size,
		parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true), parquet.ReadBufferSize(bufferBytes))
	if err != nil {
		return err
	}

	var r reader
	root := &node{typ: schema.StructOf(columns...)}
	if err := r.matchParts(root, file.Root()); err != nil {
		return err
	}
	for _, group := range file.RowGroups() {
		if err := r.readGroup(root, group, visit); err != nil {
			return err
		}
	}
	return nil
}

func countLeaves(fields []schema.Field) (n int) {
	for _, f := range fields {
		n += max(1, countLeaves(f.Type.Fields))
	}
	return n
}

// node is a wanted column that the file has.
type node struct {
	typ schema.Type
	// parts has nil for the fields that the file lacks.
	parts []*node
	// cursors are those of all primitive columns below the node.
	cursors []*cursor
	// witness is a column that nobody wants. It tells whether a struct is null when the file has none of its wanted fields.
	witness *cursor
	// definition is the level from which the value is not null, and repetition counts the lists and maps around it.
	definition, repetition int
}

type reader struct {
	cursors []*cursor
	// bytes and items hold the parts of the current row.
	bytes []byte
	items []schema.Value
}

func (r *reader) newCursor(c *parquet.Column) *cursor {
	r.cursors = append(r.cursors, &cursor{column: c.Index()})
	return r.cursors[len(r.cursors)-1]
}

func (r *reader) match(t schema.Type, c *parquet.Column) (*node, error) {
	n := &node{typ: t, definition: c.MaxDefinitionLevel(), repetition: c.MaxRepetitionLevel()}
	wrongLayout := fmt.Errorf("%w: column %q is not stored as %s", ErrLayout, c.Name(), t)
	if c.Repeated() || c.Leaf() == t.Kind.IsNested() {
		return nil, wrongLayout
	}

	switch t.Kind {
	case schema.Struct:
		if err := r.matchParts(n, c); err != nil {
			return nil, err
		}
		if len(n.cursors) > 0 {
			return n, nil
		}
		for len(c.Columns()) > 0 {
			c = c.Columns()[0]
		}
		if !c.Leaf() {
			return nil, wrongLayout
		}
		n.witness = r.newCursor(c)
		n.cursors = []*cursor{n.witness}

	case schema.List, schema.Map:
		if len(c.Columns()) != 1 || !c.Columns()[0].Repeated() {
			return nil, wrongLayout
		}
		if err := r.matchParts(n, c.Columns()[0]); err != nil {
			return nil, err
		}
		if slices.Contains(n.parts, nil) {
			return nil, wrongLayout
		}

	default:
		if !stores(c.Type(), t) {
			return nil, wrongLayout
		}
		n.cursors = []*cursor{r.newCursor(c)}
	}
	return n, nil
}

func (r *reader) matchParts(n *node, group *parquet.Column) error {
	byID := map[int]*parquet.Column{}
	for _, c := range group.Columns() {
		byID[c.ID()] = c
	}
	if c := byID[0]; c != nil {
		return fmt.Errorf("%w: column %q has no id", ErrLayout, c.Name())
	}

	n.parts = make([]*node, len(n.typ.Fields))
	for i, f := range n.typ.Fields {
		if byID[f.ID] == nil {
			continue
		}

		part, err := r.match(f.Type, byID[f.ID])
		if err != nil {
			return err
		}
		n.parts[i], n.cursors = part, append(n.cursors, part.cursors...)
	}
	return nil
}

// stores tells whether a column of a file has values of a type, or of one that was widened to it.
func stores(stored parquet.Type, t schema.Type) bool {
	var logical format.LogicalType
	if l := stored.LogicalType(); l != nil {
		logical = *l
	}

	switch l := logical.Value.(type) {
	case *format.DecimalType:
		return t.Kind == schema.Decimal && int(l.Scale) == t.Scale && int(l.Precision) <= t.Precision
	case *format.TimestampType:
		_, isMicros := l.Unit.Value.(*format.MicroSeconds)
		return isMicros && (t.Kind == schema.Timestamp || t.Kind == schema.TimestampTZ)
	case *format.TimeType:
		_, isMicros := l.Unit.Value.(*format.MicroSeconds)
		return isMicros && t.Kind == schema.Time
	case *format.IntType:
		if !l.IsSigned && l.BitWidth >= 32 {
			return false
		}
	}

	kind := stored.Kind()
	isWidened := (t.Kind == schema.Long && kind == parquet.Int32) || (t.Kind == schema.Double && kind == parquet.Float)
	wanted := typeNode(t).Type()
	hasLength := kind != parquet.FixedLenByteArray || stored.Length() == wanted.Length()
	return t.Kind != schema.Decimal && hasLength && (kind == wanted.Kind() || isWidened)
}

func (r *reader) readGroup(root *node, group parquet.RowGroup, visit func(row []schema.Value) error) error {
	for _, c := range r.cursors {
		c.open(group.ColumnChunks()[c.column].Pages())
	}
	defer func() {
		for _, c := range r.cursors {
			c.close()
		}
	}()

	for range group.NumRows() {
		r.bytes, r.items = r.bytes[:0], r.items[:0]
		row := r.readStruct(root)
		for _, c := range r.cursors {
			if c.err != nil {
				return c.err
			}
		}
		if err := visit(row); err != nil {
			return err
		}
	}

	for _, c := range r.cursors {
		if !c.ended {
			return errors.New("a column has more values than its row group has rows")
		}
	}
	return nil
}

func (r *reader) readStruct(n *node) []schema.Value {
	start := len(r.items)
	r.items = append(r.items, make([]schema.Value, len(n.parts))...)
	items := r.items[start:len(r.items):len(r.items)]
	for i, part := range n.parts {
		if part != nil {
			items[i] = r.read(part)
		}
	}

	if n.witness != nil {
		n.witness.advance()
		for n.witness.head().RepetitionLevel() > n.repetition {
			n.witness.advance()
		}
	}
	return items
}

func (r *reader) read(n *node) (v schema.Value) {
	first := n.cursors[0]
	definition := first.head().DefinitionLevel()
	switch {
	case definition < n.definition:
	case n.typ.Kind == schema.Struct:
		return schema.NestedValue(r.readStruct(n))
	case !n.typ.Kind.IsNested():
		v = r.primitive(n.typ.Kind, first.head())
	case definition == n.definition:
		v = schema.NestedValue(nil)
	default:
		var items []schema.Value
		for len(items) == 0 || first.head().RepetitionLevel() > n.repetition {
			for _, part := range n.parts {
				items = append(items, r.read(part))
			}
		}
		return schema.NestedValue(items)
	}

	// A primitive value, a null and an empty collection each have one entry in every column below them.
	for _, c := range n.cursors {
		c.advance()
	}
	return v
}

func (r *reader) primitive(kind schema.Kind, v parquet.Value) schema.Value {
	var n int64
	start := len(r.bytes)
	switch v.Kind() {
	case parquet.Boolean:
		return schema.BoolValue(v.Boolean())
	case parquet.Float:
		return schema.FloatValue(float64(v.Float()))
	case parquet.Double:
		return schema.FloatValue(v.Double())
	case parquet.Int32:
		n = int64(v.Int32())
	case parquet.Int64:
		n = v.Int64()
	default:
		// The page may be released before the row is complete.
		r.bytes = append(r.bytes, v.ByteArray()...)
		return schema.BytesValue(r.bytes[start:])
	}

	if kind == schema.Decimal {
		r.bytes = binary.BigEndian.AppendUint64(r.bytes, uint64(n))
		return schema.BytesValue(r.bytes[start:])
	}
	return schema.IntValue(n)
}
