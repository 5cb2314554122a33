// SPDX-License-Identifier: Apache-2.0

package format

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
)

const (
	maxColumns  = 1000
	maxDepth    = 16      // deeper values are kept as JSON text
	valueColumn = "value" // holds values that are not objects
)

// kinds is a set of the types that a field has had.
type kinds uint8

const (
	sawBool kinds = 1 << iota
	sawInt
	sawLargeInt // not exact as a double
	sawFloat
	sawTime
	sawText
	sawArray
	sawObject
)

// shape is what is known about a field of values without a schema.
type shape struct {
	kinds  kinds
	elem   *shape
	fields map[string]*shape

	// Set by rootSchema.
	schema *connect.Schema
	keys   []string
}

// widen makes the shape fit v as well, and returns the number of new fields.
func (s *shape) widen(v any, depth int) (added int) {
	if depth > maxDepth {
		return 0
	}
	switch v := v.(type) {
	case nil:
	case bool:
		s.kinds |= sawBool
	case int8, int16, int32, int64:
		if n, _ := values.Int(v); -1<<53 <= n && n <= 1<<53 {
			s.kinds |= sawInt
		} else {
			s.kinds |= sawInt | sawLargeInt
		}
	case float32, float64, connect.Decimal:
		s.kinds |= sawFloat
	case time.Time:
		s.kinds |= sawTime
	case []any:
		s.kinds |= sawArray
		if s.elem == nil {
			s.elem = new(shape)
		}
		for _, e := range v {
			added += s.elem.widen(e, depth+1)
		}
	case map[string]any:
		s.kinds |= sawObject
		if s.fields == nil {
			s.fields = map[string]*shape{}
		}
		for key, e := range v {
			field := s.fields[key]
			if field == nil {
				field = new(shape)
				s.fields[strings.Clone(key)] = field
				added++
			}
			added += field.widen(e, depth+1)
		}
	default:
		s.kinds |= sawText
	}
	return added
}

func (s *shape) rootSchema(file container) *connect.Schema {
	if len(s.fields) == 0 {
		s.fields[valueColumn] = new(shape)
	}
	s.makeSchema("Record", file).Optional = false
	return s.schema
}

// makeSchema gives a field of mixed types the type string.
func (s *shape) makeSchema(name string, file container) *connect.Schema {
	schema := &connect.Schema{Kind: connect.KindString}
	switch s.kinds {
	case sawBool:
		schema.Kind = connect.KindBool
	case sawInt, sawInt | sawLargeInt:
		schema.Kind = connect.KindInt64
	case sawFloat, sawFloat | sawInt:
		schema.Kind = connect.KindFloat64
	case sawTime:
		schema = connect.TimestampSchema()
	case sawArray:
		schema.Kind = connect.KindArray
		schema.Elem = s.elem.makeSchema(name, file)
	case sawObject:
		s.keys = slices.Sorted(maps.Keys(s.fields))
		for i, key := range s.keys {
			field := file.fieldName(key)
			for n := 2; field != key && (s.fields[field] != nil || schema.Index(field) >= 0); n++ {
				field = file.fieldName(key) + "_" + strconv.Itoa(i+n)
			}
			schema.Kind, schema.Name = connect.KindStruct, name
			schema.Fields = append(schema.Fields, connect.Field{
				Name: field, Schema: s.fields[key].makeSchema(name+"_"+strconv.Itoa(i), file),
			})
		}
		if !file.keepsCase() {
			schema.Fields = distinctIgnoringCase(schema.Fields)
		}
	}
	schema.Optional, s.schema = true, schema
	return schema
}

// convert gives a value from the spool the type of the shape's schema.
func (s *shape) convert(v any) any {
	text, isText := v.(string)
	switch kind := s.schema.Kind; {
	case v == nil:
	case kind == connect.KindString && !isText:
		encoded, _ := AppendJSON(nil, connect.Data{Value: v})
		return string(encoded)
	case kind == connect.KindFloat64:
		f, _ := values.Float(v)
		if isText { // NaN and the infinities
			f, _ = strconv.ParseFloat(text, 64)
		}
		return f
	case s.kinds == sawTime:
		return time.UnixMilli(v.(int64))
	case kind == connect.KindArray:
		list := v.([]any)
		for i, e := range list {
			list[i] = s.elem.convert(e)
		}
	case kind == connect.KindStruct:
		row := connect.NewStruct(s.schema)
		for i, key := range s.keys {
			row.Values[i] = s.fields[key].convert(v.(map[string]any)[key])
		}
		return row
	}
	return v
}
