// SPDX-License-Identifier: Apache-2.0

package convert

// Differs from Kafka: null stays null in values and headers, unless a property asks for the field's default.
// Kafka's converters turn the NULL of a column such as "consent DEFAULT true" into true. Keys do get the
// default, because their bytes choose the partition, and identify a record for compaction and for sinks.
//
// A converter that keeps null hands on nil in an optional field. That is not enough, because
// whatever writes the record would take the nil for the field's default again. So the decision
// travels with the data: a sink gets schemas with KeepsNull, which Struct.At and the formats obey.
// The defaults stay in the schemas, since files such as Avro's declare them.

import (
	"slices"

	"gregor/connect"
	"gregor/internal/service/connect/cache"
)

// NullKeeper sets [connect.Schema.KeepsNull] in the data for a sink. It is for one goroutine.
type NullKeeper struct {
	isAsked bool // It is set if a property says that null is to be kept.
	marked  cache.Map[*connect.Schema, *connect.Schema]
}

// NewNullKeeper takes a converter's properties without their defaults. It returns nil if null is to be replaced.
func NewNullKeeper(converter connect.Plugin, given connect.Config, isKey bool) *NullKeeper {
	keeping := connect.KeepNull()
	for _, s := range converter.Settings {
		if !keeping.Has(s.Name) || !given.Has(s.Name) {
			continue
		}
		if given.Bool(s.Name) != keeping.Bool(s.Name) {
			return nil
		}
		return &NullKeeper{isAsked: true}
	}
	if isKey {
		return nil
	}
	return &NullKeeper{}
}

// IsUnasked reports whether null is kept although no property asks for that.
func (k *NullKeeper) IsUnasked() bool { return k != nil && !k.isAsked }

// NullRuntime is the connect.Task that a worker gives to a sink.
type NullRuntime interface {
	// ReplacesNull reports whether a property asks the value converter for a field's default in place of null.
	ReplacesNull() bool
}

// Keep returns data in which no default stands in for the nil of an optional schema. A nil NullKeeper changes nothing.
func (k *NullKeeper) Keep(d connect.Data) connect.Data {
	if k == nil || d.Schema == nil {
		return d
	}

	marked, _ := k.marked.Get(d.Schema, func(s *connect.Schema) (*connect.Schema, error) {
		m := nullMarker{copies: map[*connect.Schema]*connect.Schema{}}
		marked := m.mark(s)
		if m.hasOptionalDefault {
			return marked, nil
		}
		return s, nil // Most schemas are of this kind, and their values need no copy.
	})
	if marked == d.Schema {
		return d
	}
	return connect.Data{Schema: marked, Value: withSchema(marked, d.Value)}
}

// nullMarker copies one schema, which may contain itself.
type nullMarker struct {
	copies             map[*connect.Schema]*connect.Schema
	hasOptionalDefault bool
}

func (m *nullMarker) mark(s *connect.Schema) *connect.Schema {
	if known := m.copies[s]; known != nil || s == nil {
		return known
	}

	marked := new(*s)
	m.copies[s] = marked
	m.hasOptionalDefault = m.hasOptionalDefault || (s.Optional && s.Default != nil)
	marked.KeepsNull = true
	marked.Key, marked.Elem = m.mark(s.Key), m.mark(s.Elem)
	marked.Fields = slices.Clone(s.Fields)
	for i, f := range s.Fields {
		marked.Fields[i].Schema = m.mark(f.Schema)
	}
	return marked
}

// withSchema returns a value whose structs point into s. It copies the containers, because records share values.
func withSchema(s *connect.Schema, v any) any {
	if s == nil || s.Kind < connect.KindArray {
		return v
	}

	switch x := v.(type) {
	case connect.Struct:
		if len(x.Values) != len(s.Fields) {
			return v // The sink reports a value that does not fit its schema.
		}
		copied := connect.NewStruct(s)
		for i, f := range s.Fields {
			copied.Values[i] = withSchema(f.Schema, x.Values[i])
		}
		return copied
	case []any:
		copied := make([]any, len(x))
		for i, element := range x {
			copied[i] = withSchema(s.Elem, element)
		}
		return copied
	case map[string]any:
		copied := make(map[string]any, len(x))
		for key, element := range x {
			copied[key] = withSchema(s.Elem, element)
		}
		return copied
	case connect.Map:
		copied := make(connect.Map, len(x))
		for i, entry := range x {
			copied[i] = connect.MapEntry{Key: withSchema(s.Key, entry.Key), Value: withSchema(s.Elem, entry.Value)}
		}
		return copied
	}
	return v
}
