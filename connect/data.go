// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"strconv"
)

// Data is a key, a value or the value of a header. Value is nil or has the Go
// type of its schema:
//
//	KindInt8 … KindInt64      int8, int16, int32, int64 (never int)
//	KindFloat32, KindFloat64  float32, float64
//	KindBool, KindString      bool, string
//	KindBytes                 []byte
//	KindArray                 []any
//	KindMap                   map[string]any if the keys are strings, else Map
//	KindStruct                Struct
//	DecimalName               Decimal
//	DateName                  time.Time, at midnight UTC
//	TimeName                  time.Time, on 1 January 1970 UTC
//	TimestampName             time.Time, of which milliseconds are kept
//
// Values are shared between records: copy a map or a slice to change it.
type Data struct {
	Schema *Schema // nil for data without a schema, such as plain JSON
	Value  any
}

// Kind is the type of a schema.
type Kind uint8

// The kinds are those of Kafka's Schema.Type.
const (
	KindInt8 Kind = iota + 1
	KindInt16
	KindInt32
	KindInt64
	KindFloat32
	KindFloat64
	KindBool
	KindString
	KindBytes
	KindArray
	KindMap
	KindStruct
)

var kindNames = [...]string{
	"unknown", "int8", "int16", "int32", "int64", "float32", "float64", "boolean", "string", "bytes", "array", "map", "struct",
}

// String returns Kafka's name of the kind, in lower case.
func (k Kind) String() string {
	if int(k) >= len(kindNames) {
		return kindNames[0]
	}
	return kindNames[k]
}

// Schema describes a value. It must not change once a record uses it. Make a
// schema once and use it for many records: converters and transforms cache
// their work by its address.
type Schema struct {
	Kind     Kind
	Optional bool
	Name     string // any name, or that of a logical type such as DateName
	Version  int32  // 0 for none
	Doc      string
	Params   map[string]string
	Default  any     // stands in for nil
	Fields   []Field // of a struct
	Key      *Schema // the keys of a map
	Elem     *Schema // the elements of an array, the values of a map
}

// Field is a field of a struct schema.
type Field struct {
	Name   string
	Schema *Schema
}

// Index returns the position of the named field in Fields, or -1.
func (s *Schema) Index(name string) int {
	for i := range s.Fields {
		if s.Fields[i].Name == name {
			return i
		}
	}
	return -1
}

// AsOptional returns a copy of the schema that allows nil.
func (s *Schema) AsOptional() *Schema {
	c := *s
	c.Optional = true
	return &c
}

// Struct is a value of KindStruct.
type Struct struct {
	Schema *Schema
	Values []any // one for each of Schema.Fields
}

// NewStruct returns a struct whose fields are all nil.
func NewStruct(s *Schema) Struct { return Struct{Schema: s, Values: make([]any, len(s.Fields))} }

// At returns the value of field i, or the field's default if that is nil.
func (s Struct) At(i int) any {
	if v := s.Values[i]; v != nil {
		return v
	}
	return s.Schema.Fields[i].Schema.Default
}

// Get is At for the named field. It returns nil if there is no such field.
func (s Struct) Get(name string) any {
	if i := s.Schema.Index(name); i >= 0 {
		return s.At(i)
	}
	return nil
}

// Map is a value of KindMap whose keys are not all strings.
type Map []MapEntry

// MapEntry is a key of a Map with its value.
type MapEntry struct{ Key, Value any }

// A schema with one of these names has a logical type.
const (
	DecimalName   = "org.apache.kafka.connect.data.Decimal"
	DateName      = "org.apache.kafka.connect.data.Date"
	TimeName      = "org.apache.kafka.connect.data.Time"
	TimestampName = "org.apache.kafka.connect.data.Timestamp"
)

// The parameters of a decimal's schema. The precision is optional.
const (
	ScaleParam     = "scale"
	PrecisionParam = "connect.decimal.precision"
)

// DecimalSchema returns a schema for numbers with scale digits after the point.
func DecimalSchema(scale int32) *Schema {
	return &Schema{Kind: KindBytes, Name: DecimalName, Version: 1, Params: map[string]string{ScaleParam: strconv.Itoa(int(scale))}}
}

// DateSchema returns a schema for calendar days.
func DateSchema() *Schema { return &Schema{Kind: KindInt32, Name: DateName, Version: 1} }

// TimeSchema returns a schema for times of day.
func TimeSchema() *Schema { return &Schema{Kind: KindInt32, Name: TimeName, Version: 1} }

// TimestampSchema returns a schema for points in time.
func TimestampSchema() *Schema { return &Schema{Kind: KindInt64, Name: TimestampName, Version: 1} }

// Scale returns the scale of a decimal's schema, and whether it has a valid one.
func (s *Schema) Scale() (int32, bool) {
	n, err := strconv.ParseInt(s.Params[ScaleParam], 10, 32)
	if err != nil || n < -maxDecimalDigits || n > maxDecimalDigits {
		return 0, false
	}
	return int32(n), true
}
