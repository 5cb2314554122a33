// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/connect"
	"gregor/connect/iceberg/internal/schema"
)

// This file gives columns to data without a schema in a table of layout 1. document.go does so for other tables.
//
// A column that the table has keeps its type. A new one gets the type of its
// first value, except that later records of the same batch can show that whole numbers are doubles, or what a list holds.

// errNewField asks for the inferred columns to grow.
var errNewField = errors.New("the field has no column")

// maxLookahead bounds the records that are looked at for a new column, since each record may bring one.
const maxLookahead = 500

// lookahead is what the types of new columns are chosen by.
type lookahead struct {
	records []connect.Record
	table   func() []schema.Field
	dataOf  func(*connect.Record) any
}

func asObject(v any, plainName string) map[string]any {
	if object, ok := v.(map[string]any); ok {
		return object
	}
	return map[string]any{plainName: v}
}

func (m *Mapper) inferredPart(s *side, v any, ahead lookahead) (part, error) {
	object := asObject(v, s.plainName)
	converted, err := m.convert(s.inferred, object)
	if !errors.Is(err, errNewField) {
		return part{s.inferred, converted.Items()}, err
	}

	var later []any
	for i := 1; i < min(len(ahead.records), maxLookahead); i++ {
		later = append(later, asObject(ahead.dataOf(&ahead.records[i]), s.plainName))
	}
	table := ahead.table()
	if name := m.options.TimeField; name != "" && indexOf(table, name) < 0 {
		table = append(slices.Clone(table), schema.Field{Name: name, Type: schema.Of(schema.TimestampTZ)})
	}

	g := inference{}
	s.inferred = g.object(s.inferred, schema.StructOf(table...), sample{[]any{object}, later}, 0)
	m.markTimeField(s.inferred)
	clear(m.layouts)
	if g.added > maxFields {
		return part{}, fmt.Errorf("the record has more than %d new fields; use a schema with a map", maxFields)
	}
	converted, err = m.convert(s.inferred, object)
	return part{s.inferred, converted.Items()}, err
}

// sample has the values that one field has in the current record, and in later ones.
type sample struct{ own, later []any }

func (s sample) each(f func(into []any, v any) []any) (inner sample) {
	for _, v := range s.own {
		inner.own = f(inner.own, v)
	}
	for _, v := range s.later {
		inner.later = f(inner.later, v)
	}
	return inner
}

func (s sample) field(name string) sample {
	return s.each(func(into []any, v any) []any {
		if object, ok := v.(map[string]any); ok && object[name] != nil {
			return append(into, object[name])
		}
		return into
	})
}

// elements returns those of lists, or the values of objects that a map holds.
func (s sample) elements() sample {
	return s.each(func(into []any, v any) []any {
		items, _ := v.([]any)
		if object, ok := v.(map[string]any); ok {
			items = slices.Collect(maps.Values(object))
		}
		for _, item := range items {
			if item != nil {
				into = append(into, item)
			}
		}
		return into
	})
}

// fieldNames returns the sorted names of the fields that are not null in some object. At most maxFields+1 are returned.
func fieldNames(objects []any) []string {
	names := map[string]bool{}
	for _, v := range objects {
		object, _ := v.(map[string]any)
		for name, value := range object {
			if value != nil && len(names) <= maxFields {
				names[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// inference counts the columns that one record adds.
type inference struct{ added int }

// grow returns a column that has a part for every field in the current record. known is nil if the field is new to the Mapper.
func (g *inference) grow(known *column, existing schema.Type, s sample, depth int) *column {
	typ := existing
	if known != nil {
		typ = known.typ
	} else {
		g.added++
	}
	if typ.Kind == 0 {
		typ = newType(s, depth)
	}
	var parts [2]*column
	if known != nil {
		copy(parts[:], known.parts)
	}

	switch typ.Kind {
	case schema.Struct:
		return g.object(known, existing, s, depth)
	case schema.List:
		return listColumn(g.grow(parts[0], partType(existing, "element"), s.elements(), depth+1))
	case schema.Map:
		return mapColumn(&column{typ: typ.Fields[0].Type}, g.grow(parts[1], partType(existing, "value"), s.elements(), depth+1))
	}
	return &column{typ: typ}
}

func (g *inference) object(known *column, existing schema.Type, s sample, depth int) *column {
	var fields []namedColumn
	positions := map[string]int{}
	if known != nil {
		positions = known.positions
		for i, f := range known.typ.Fields {
			fields = append(fields, namedColumn{f.Name, known.parts[i]})
		}
	}

	// A struct needs a field, so an empty object takes one from the table or from a later record.
	names := fieldNames(s.own)
	if len(names)+len(fields) == 0 && len(existing.Fields) > 0 {
		names = []string{existing.Fields[0].Name}
	} else if len(names)+len(fields) == 0 {
		names = fieldNames(s.later)
	}

	for _, name := range names {
		if g.added > maxFields {
			break
		}
		if i, isKnown := positions[name]; isKnown {
			fields[i].column = g.grow(fields[i].column, partType(existing, name), s.field(name), depth+1)
		} else {
			// The name is a part of its record's text, which must not be kept.
			fields = append(fields, namedColumn{strings.Clone(name), g.grow(nil, partType(existing, name), s.field(name), depth+1)})
		}
	}
	return structColumn(fromObject, fields)
}

// newType has no fields, even if it is nested. What no other type can hold, or has shown no type, is a string.
func newType(s sample, depth int) schema.Type {
	all := slices.Concat(s.own, s.later)
	if len(all) == 0 {
		return schema.Of(schema.String)
	}

	switch all[0].(type) {
	case bool:
		return schema.Of(schema.Boolean)
	case int8, int16, int32, int64, float32, float64, connect.Decimal:
		return numberType(all)
	case time.Time:
		return schema.Of(schema.TimestampTZ)
	case []byte:
		return schema.Of(schema.Binary)
	case []any:
		if depth <= maxDepth {
			return schema.Of(schema.List)
		}
	case map[string]any:
		if depth <= maxDepth && len(fieldNames(all)) > 0 {
			return schema.Of(schema.Struct)
		}
	}
	return schema.Of(schema.String)
}

func numberType(numbers []any) schema.Type {
	typ := schema.Of(schema.Long)
	for _, v := range numbers {
		switch v := v.(type) {
		case float32, float64:
			return schema.Of(schema.Double)
		case connect.Decimal:
			if v.Scale != 0 {
				return schema.Of(schema.Double)
			}
			typ = schema.DecimalOf(schema.MaxPrecision, 0) // It is a whole number beyond a long.
		}
	}
	return typ
}
