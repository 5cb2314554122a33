// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"math"
	"slices"
	"unicode/utf8"
)

// Binding says where a row has the value of a column.
type Binding struct {
	// Source is the value's position in its struct, or -1 if rows lack the field.
	Source int
	// Parts has a Binding for each field of the column's type.
	Parts []Binding

	column Field
	path   Path
	// width is the number of values that a struct of the row has.
	width int
}

// Bind matches the fields of rows with the columns that Evolve has returned for them. The result stands for the whole row.
func Bind(columns, fields []Field) *Binding {
	b := bind(nil, Field{Type: StructOf(columns...)}, StructOf(fields...))
	return &b
}

func bind(path Path, column Field, given Type) Binding {
	b := Binding{column: column, path: path, width: len(given.Fields)}
	positions := positionsOf(given.Fields)
	for i, part := range column.Type.Fields {
		source, found := i, i < len(given.Fields)
		if column.Type.Kind == Struct {
			source, found = positions[part.Name]
		}

		var partType Type
		if found {
			partType = given.Fields[source].Type
		} else {
			source = -1
		}
		b.Parts = append(b.Parts, bind(append(slices.Clip(path), part.Name), part, partType))
		b.Parts[i].Source = source
	}
	return b
}

// Check returns ErrMismatch unless the columns can hold each value of a row.
func (b *Binding) Check(row []Value) error {
	v := NestedValue(row)
	return b.check(&v)
}

const microsPerDay = 24 * 60 * 60 * 1_000_000

func (b *Binding) check(v *Value) error {
	t := &b.column.Type
	if v.form == NullForm {
		if b.column.Required {
			return mismatch(b.path, "is required, and the record has no value for it")
		}
		return nil
	}
	if v.form != t.Kind.Form() {
		return mismatch(b.path, "has the type %s, and the record has a value of another type", t)
	}

	fits := true
	switch t.Kind {
	case Struct, List, Map:
		return b.checkParts(v.items)
	case Int, Date:
		fits = v.Int() >= math.MinInt32 && v.Int() <= math.MaxInt32
	case Time:
		fits = v.Int() >= 0 && v.Int() < microsPerDay
	case Float:
		fits = float64(float32(v.Float())) == v.Float() || math.IsNaN(v.Float())
	case Decimal:
		n, ok := v.Unscaled()
		fits = ok && n.HasAtMost(t.Precision)
	case UUID:
		fits = len(v.text) == 16
	case Fixed:
		fits = len(v.text) == t.Length
	case String:
		if !utf8.ValidString(v.text) {
			return mismatch(b.path, "is a string, and the record's value is not UTF-8")
		}
	}
	if !fits {
		return mismatch(b.path, "has the type %s, and the record's value is outside its range", t)
	}
	return nil
}

func (b *Binding) checkParts(items []Value) error {
	if b.column.Type.Kind != Struct {
		if len(items)%len(b.Parts) != 0 {
			return mismatch(b.path, "is a map, and the record has a key without a value")
		}
		for i := range items {
			if err := b.Parts[i%len(b.Parts)].check(&items[i]); err != nil {
				return err
			}
		}
		return nil
	}

	if len(items) != b.width {
		return mismatch(b.path, "has %d values for %d fields", len(items), b.width)
	}
	for i := range b.Parts {
		if err := b.Parts[i].check(b.Parts[i].In(items)); err != nil {
			return err
		}
	}
	return nil
}

var null Value

// In returns the column's value among those of its struct. The caller must not change it.
func (b *Binding) In(items []Value) *Value {
	if b.Source < 0 {
		return &null
	}
	return &items[b.Source]
}
