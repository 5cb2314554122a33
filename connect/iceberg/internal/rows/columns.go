// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/connect"
	"gregor/connect/iceberg/internal/schema"
	"gregor/connect/internal/logical"
)

const (
	// maxDepth is the deepest level that has columns. What lies below is stored as JSON text.
	maxDepth = 16
	// maxFields bounds the work for one schema, whose types may each use another one many times.
	maxFields = 4000
)

// column is a type of the table, and the way to it from the values of records. It is immutable.
type column struct {
	typ  schema.Type
	from origin
	// source is the schema of the values, or nil.
	source *connect.Schema
	named  logical.Type
	// isTimeField is set for the column that Options.TimeField names, if its values have no schema.
	isTimeField bool
	// parts has a column for each of typ.Fields.
	parts []*column
	// positions has those of a struct's parts by their names, if it comes from objects.
	positions map[string]int
}

// origin is the form of a column's values, where its type does not tell.
type origin uint8

const (
	fromSame origin = iota
	// fromAnything is stored as JSON text.
	fromAnything
	// fromUnsigned is an int64 with the bits of a uint64.
	fromUnsigned
	// fromDecimal is a Decimal or Debezium's struct for one, stored as a decimal or as its text.
	fromDecimal
	// fromPlain is the only field of a struct.
	fromPlain
	// fromObject is a map with a struct's fields.
	fromObject
)

type namedColumn struct {
	name string
	*column
}

func structColumn(from origin, fields []namedColumn) *column {
	c := &column{typ: schema.StructOf(), from: from, positions: make(map[string]int, len(fields))}
	for i, f := range fields {
		c.typ.Fields = append(c.typ.Fields, schema.Field{Name: f.name, Type: f.typ})
		c.parts = append(c.parts, f.column)
		c.positions[f.name] = i
	}
	return c
}

func listColumn(element *column) *column {
	return &column{typ: schema.ListOf(element.typ), parts: []*column{element}}
}

func mapColumn(key, value *column) *column {
	return &column{typ: schema.MapOf(key.typ, value.typ), parts: []*column{key, value}}
}

// partType returns the type of a field of an existing type. The zero Type stands for one that the table lacks.
func partType(existing schema.Type, name string) schema.Type {
	if i := indexOf(existing.Fields, name); i >= 0 {
		return existing.Fields[i].Type
	}
	return schema.Type{}
}

// compiler derives the columns of one schema.
type compiler struct {
	*Options
	fields int
	// enclosing has the first field of each struct around the current one. Copies of a recursive schema share their fields.
	enclosing []*connect.Field
}

func (m *Mapper) compileRoot(s *connect.Schema, plainName string, table []schema.Field) (*column, error) {
	c, existing := compiler{Options: &m.options}, schema.StructOf(table...)
	var root *column
	if s.Kind == connect.KindStruct && len(s.Fields) > 0 && logical.Of(s).Meaning == logical.Plain {
		root = c.compile(s, existing, 0)
	} else {
		root = structColumn(fromPlain, []namedColumn{{plainName, c.compile(s, partType(existing, plainName), 1)}})
	}

	if c.fields > maxFields {
		return nil, fmt.Errorf("the schema has more than %d fields; drop top-level fields"+withReplaceField, maxFields)
	}
	return root, nil
}

func (c *compiler) compile(s *connect.Schema, existing schema.Type, depth int) *column {
	c.fields++
	asJSON := &column{typ: schema.Of(schema.String), from: fromAnything, source: s}
	named := logical.Of(s)
	switch {
	case s == nil || c.fields > maxFields:
		return asJSON
	case s.Name == connect.DecimalName || named.Meaning == logical.VariableDecimal:
		return &column{typ: c.decimalType(s, existing), from: fromDecimal}
	case isUnsigned(s) && isWideNumber(existing):
		return &column{typ: existing, from: fromUnsigned}
	case isUnsigned(s):
		return &column{typ: schema.DecimalOf(20, 0), from: fromUnsigned}
	case isWideNumber(existing) && named.Meaning == logical.Plain:
		return &column{typ: existing} // The topic has begun without schemas.
	case s.Kind < connect.KindArray:
		return &column{typ: schema.Of(c.primitiveKind(s, named)), named: named}
	case depth > maxDepth:
		return asJSON
	case s.Kind == connect.KindArray:
		return listColumn(c.compile(s.Elem, partType(existing, "element"), depth+1))
	case s.Kind == connect.KindMap:
		return mapColumn(c.compile(s.Key, partType(existing, "key"), depth+1), c.compile(s.Elem, partType(existing, "value"), depth+1))
	case len(s.Fields) == 0 || slices.Contains(c.enclosing, &s.Fields[0]):
		return asJSON
	}

	c.enclosing = append(c.enclosing, &s.Fields[0])
	fields := make([]namedColumn, len(s.Fields))
	for i, f := range s.Fields {
		fields[i] = namedColumn{f.Name, c.compile(f.Schema, partType(existing, f.Name), depth+1)}
	}
	c.enclosing = c.enclosing[:len(c.enclosing)-1]
	return structColumn(fromSame, fields)
}

var primitiveKinds = [...]schema.Kind{
	connect.KindInt8: schema.Int, connect.KindInt16: schema.Int, connect.KindInt32: schema.Int, connect.KindInt64: schema.Long,
	connect.KindFloat32: schema.Float, connect.KindFloat64: schema.Double, connect.KindBool: schema.Boolean,
	connect.KindString: schema.String, connect.KindBytes: schema.Binary,
}

func (c *compiler) primitiveKind(s *connect.Schema, named logical.Type) schema.Kind {
	// Debezium's timestamps have no zone. The Avro converter uses their names for Avro's instants too, and says so.
	isInstant := s.Name == connect.TimestampName || strings.HasPrefix(s.Params["avro.logical.type"], "timestamp-")
	switch {
	case named.Meaning == logical.Date:
		return schema.Date
	case named.Meaning == logical.TimeOfDay && c.LongTimes:
		return schema.Long
	case named.Meaning == logical.TimeOfDay:
		return schema.Time
	case named.Meaning == logical.ZonedTimestamp, named.Meaning == logical.Timestamp && isInstant:
		return schema.TimestampTZ
	case named.Meaning == logical.Timestamp:
		return schema.Timestamp
	}
	return primitiveKinds[s.Kind]
}

// isUnsigned tells whether a negative int64 stands for a number of 2^63 or more.
func isUnsigned(s *connect.Schema) bool {
	if s == nil || s.Kind != connect.KindInt64 || len(s.Params) == 0 {
		return false
	}
	declared := strings.ToUpper(s.Params["__debezium.source.column.type"])
	isOfMySQL := strings.HasPrefix(declared, "BIGINT UNSIGNED")
	ofProtobuf := s.Params["io.confluent.connect.protobuf.Type"]
	return isOfMySQL || ofProtobuf == "uint64" || ofProtobuf == "fixed64" || ofProtobuf == "google.protobuf.UInt64Value"
}

// decimalType keeps the scale of an existing column, which Iceberg cannot change. Each value is then checked against it.
// A decimal that no type of Iceberg can hold is a string.
func (c *compiler) decimalType(s *connect.Schema, existing schema.Type) schema.Type {
	declaredScale, hasScale := s.Scale()
	scale := int(declaredScale)
	precision, err := strconv.Atoi(s.Params[connect.PrecisionParam])
	hasPrecision := err == nil && precision > 0 && hasScale
	wholeDigits := max(precision-scale, 0)
	if !hasScale {
		scale = c.VariableScale
	}

	switch {
	case existing.Kind == schema.Decimal:
		scale = existing.Scale
	case existing.Kind == schema.String, c.TextDecimals, !hasScale && scale < 0:
		return schema.Of(schema.String)
	case scale > schema.MaxPrecision, hasPrecision && wholeDigits+max(scale, 0) > schema.MaxPrecision:
		return schema.Of(schema.String)
	}

	scale = max(scale, 0)
	if !hasPrecision {
		return schema.DecimalOf(schema.MaxPrecision, scale)
	}
	return schema.DecimalOf(min(max(wholeDigits+scale, 1), schema.MaxPrecision), scale)
}
