// SPDX-License-Identifier: Apache-2.0

// Package schema has Iceberg's types, the values of rows, and the rules by which a table's schema evolves.
package schema

import (
	"fmt"
	"slices"
	"strings"
)

// Kind is a type without its parameters.
type Kind uint8

// The kinds of format version 2. Times have microseconds.
const (
	Boolean Kind = iota + 1
	Int
	Long
	Float
	Double
	Decimal
	Date
	Time
	Timestamp
	TimestampTZ
	String
	UUID
	Fixed
	Binary
	Struct
	List
	Map
)

var kindNames = [...]string{
	"null", "boolean", "int", "long", "float", "double", "decimal", "date", "time", "timestamp", "timestamptz",
	"string", "uuid", "fixed", "binary", "struct", "list", "map",
}

func (k Kind) String() string { return kindNames[k] }

// IsNested tells whether types of this kind have fields.
func (k Kind) IsNested() bool { return k >= Struct }

// MaxPrecision is the most digits that a decimal may have.
const MaxPrecision = 38

// Type is the type of a column. Types are not changed once they are built.
type Type struct {
	Kind Kind
	// Precision and Scale are those of a decimal.
	Precision, Scale int
	// Length is the number of bytes of a fixed.
	Length int
	// Fields are those of a struct, the element of a list, or the key and the value of a map.
	Fields []Field
}

// Field is a column or a part of one. In a type that describes rows, only Name and Type count.
type Field struct {
	ID       int
	Name     string
	Type     Type
	Required bool
	Doc      string
}

// Schema is one version of a table's columns.
type Schema struct {
	ID            int
	Fields        []Field
	IdentifierIDs []int
}

// Path names a column, or a field inside structs.
type Path []string

func (p Path) String() string { return strings.Join(p, ".") }

// Of returns the type of a kind that has no parameters.
func Of(k Kind) Type { return Type{Kind: k} }

// DecimalOf returns a decimal type.
func DecimalOf(precision, scale int) Type {
	return Type{Kind: Decimal, Precision: precision, Scale: scale}
}

// StructOf returns a struct type.
func StructOf(fields ...Field) Type { return Type{Kind: Struct, Fields: fields} }

// ListOf returns the type of a list whose elements may be null.
func ListOf(element Type) Type {
	return Type{Kind: List, Fields: []Field{{Name: "element", Type: element}}}
}

// MapOf returns the type of a map whose values may be null.
func MapOf(key, value Type) Type {
	return Type{Kind: Map, Fields: []Field{{Name: "key", Type: key, Required: true}, {Name: "value", Type: value}}}
}

// String returns a primitive type as table metadata has it, and a nested one in short.
func (t Type) String() string {
	switch t.Kind {
	case Decimal:
		return fmt.Sprintf("decimal(%d, %d)", t.Precision, t.Scale)
	case Fixed:
		return fmt.Sprintf("fixed[%d]", t.Length)
	case List:
		return fmt.Sprintf("list<%s>", t.Fields[0].Type)
	case Map:
		return fmt.Sprintf("map<%s, %s>", t.Fields[0].Type, t.Fields[1].Type)
	}
	return t.Kind.String()
}

// Find returns the field at a path, and its position in each struct on the way.
func Find(fields []Field, path Path) (found Field, positions []int, ok bool) {
	for _, name := range path {
		i := slices.IndexFunc(fields, func(f Field) bool { return f.Name == name })
		if i < 0 {
			return Field{}, nil, false
		}

		found, fields = fields[i], nil
		positions = append(positions, i)
		if found.Type.Kind == Struct {
			fields = found.Type.Fields
		}
	}
	return found, positions, len(path) > 0
}

// PathOf returns the path of the field with an id, or nil if there is none outside lists and maps.
func PathOf(fields []Field, id int) Path {
	for _, f := range fields {
		if f.ID == id {
			return Path{f.Name}
		}
		if f.Type.Kind != Struct {
			continue
		}
		if rest := PathOf(f.Type.Fields, id); rest != nil {
			return append(Path{f.Name}, rest...)
		}
	}
	return nil
}

// HighestID returns the greatest id of the fields and their parts.
func HighestID(fields []Field) (id int) {
	for _, f := range fields {
		id = max(id, f.ID, HighestID(f.Type.Fields))
	}
	return id
}

// Count returns the number of the fields and their parts.
func Count(fields []Field) int {
	n := len(fields)
	for _, f := range fields {
		n += Count(f.Type.Fields)
	}
	return n
}
