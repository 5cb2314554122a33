// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"encoding/base64"
	"math"
	"slices"

	"gregor/connect"
	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/convert/values"
)

// An existing table may have been created from records with a recursive field, without their schema.
// Such a table has inferred columns, such as a double for a decimal. This file keeps
// writing such records to those columns. A value that its column would change, such as the largest
// uint64 in a long, goes to OverflowColumn.

// keyOf keeps the form of a recursive key, because the table finds its rows by that form.
func (m *Mapper) keyOf(r *connect.Record) connect.Data {
	if m.options.IsFirstLayout && values.HasJSONFields(r.Key.Schema) {
		return connect.Data{Value: convert.WithoutSchema(r.Key)}
	}
	return r.Key
}

// dropsSchema tells whether rows with a schema must be written as if they had none.
func (m *Mapper) dropsSchema(s *connect.Schema, table func() []schema.Field) bool {
	if !values.HasJSONFields(s) {
		return false
	}

	drops, known := m.dropped[s]
	if !known {
		// A recursive JSON Schema still delivers some records without a schema, which can begin a table of any layout.
		mayBeInferred := m.options.IsFirstLayout || indexOf(table(), OverflowColumn) >= 0
		drops = mayBeInferred && (hasUnion(s) || !m.fitsWithSchema(s, table()))
		m.dropped[s] = drops
	}
	return drops
}

func (m *Mapper) fitsWithSchema(s *connect.Schema, table []schema.Field) bool {
	root, err := m.compileRoot(s, m.value.plainName, table)
	if err == nil {
		_, _, err = schema.Evolve(table, schema.HighestID(table), root.typ.Fields)
	}
	return err == nil
}

// hasUnion finds a type whose members would silently move into fields of their own.
func hasUnion(root *connect.Schema) bool {
	seen := map[*connect.Schema]bool{}
	var search func(*connect.Schema) bool
	search = func(s *connect.Schema) bool {
		if s == nil || seen[s] {
			return false
		}
		seen[s] = true
		return values.IsUnion(s) || search(s.Elem) || slices.ContainsFunc(s.Fields, func(f connect.Field) bool { return search(f.Schema) })
	}
	return search(root)
}

// fromJSONField reads the bytes and the numbers that a recursive field's JSON has as text.
func fromJSONField(kind schema.Kind, text string) any {
	switch kind {
	case schema.Binary:
		if b, err := base64.StdEncoding.DecodeString(text); err == nil {
			return b
		}
	case schema.Double:
		if f, ok := map[string]float64{"NaN": math.NaN(), "Infinity": math.Inf(1), "-Infinity": math.Inf(-1)}[text]; ok {
			return f
		}
	}
	return text
}
