// SPDX-License-Identifier: Apache-2.0

package column

import (
	"crypto/md5"
	"uuid"

	"gregor/connect"
)

// placeholder returns unavailable.value.placeholder in a form that fits a schema.
//
// Differs from Debezium, which has forms for only some types and sends null for the others, as if the value were erased.
func (o Options) placeholder(s *connect.Schema) any {
	switch s.Kind {
	case connect.KindString:
		return string(o.Placeholder)
	case connect.KindBytes:
		return o.Placeholder
	case connect.KindArray:
		return o.placeholderElements(s.Elem)
	case connect.KindMap:
		return connect.Map{}
	case connect.KindStruct:
		value := connect.NewStruct(s)
		for i, f := range s.Fields {
			if !f.Schema.Optional {
				value.Values[i] = o.placeholder(f.Schema)
			}
		}
		return value
	}
	return scalar(s.Kind, 0)
}

// placeholderElements returns the placeholder as one element, or as one for each byte if elements are numbers.
func (o Options) placeholderElements(element *connect.Schema) []any {
	if element.Name == dataPackage+"Uuid" {
		return []any{nameUUID(o.Placeholder)}
	}
	if element.Kind >= connect.KindString {
		return []any{o.placeholder(element)}
	}
	values := make([]any, len(o.Placeholder))
	for i, b := range o.Placeholder {
		values[i] = scalar(element.Kind, int8(b))
	}
	return values
}

func scalar(kind connect.Kind, n int8) any {
	return map[connect.Kind]any{
		connect.KindInt16: int16(n), connect.KindInt32: int32(n), connect.KindInt64: int64(n),
		connect.KindFloat32: float32(n), connect.KindFloat64: float64(n), connect.KindBool: n%2 != 0,
	}[kind]
}

// nameUUID returns the UUID of version 3 for a name without a namespace.
func nameUUID(name []byte) string {
	id := uuid.UUID(md5.Sum(name))
	id[6] = id[6]&0x0f | 0x30
	id[8] = id[8]&0x3f | 0x80
	return id.String()
}
