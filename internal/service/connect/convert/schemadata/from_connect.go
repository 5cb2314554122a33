// SPDX-License-Identifier: Apache-2.0

// Package schemadata maps Connect's schemas to JSON Schema and back. Package jsondata reads and writes the values.
package schemadata

import (
	"cmp"

	"gregor/connect"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/service/connect/convert/values"
)

// Options are the settings of JsonSchemaConverter that affect the mapping.
type Options struct {
	Format              jsondata.Format
	Closed              bool // object.additional.properties=false
	OptionalNonRequired bool // use.optional.for.nonrequired
}

// Describe returns the JSON Schema for a Connect schema, which may be nil, and its title.
func (o Options) Describe(s *connect.Schema) (text, name string, err error) {
	if s == nil {
		return "{}", "", nil
	}
	if !values.Finite(s) {
		return "", "", values.ErrNotFinite
	}
	w := describer{Options: o}
	text = jsondata.Document(w.nullable(s))
	return text, s.Name, w.err
}

type describer struct {
	Options
	err error
}

func ofType(name string) jsondata.Object { return jsondata.Object{{Name: "type", Value: name}} }

func (w *describer) nullable(s *connect.Schema) jsondata.Object {
	var alternatives []any
	if s.Optional {
		alternatives = append(alternatives, ofType("null"))
	}
	switch {
	case values.IsUnion(s):
		// It is anyOf and not oneOf, because a value may fit several members.
		for _, f := range s.Fields {
			alternatives = append(alternatives, w.required(f.Schema))
		}
		return jsondata.Object{{Name: "anyOf", Value: alternatives}}
	case s.Optional:
		return jsondata.Object{{Name: "oneOf", Value: append(alternatives, w.required(s))}}
	}
	return w.required(s)
}

// jsonTypes is indexed by connect.Kind.
var jsonTypes = [...]string{
	"", "integer", "integer", "integer", "integer", "number", "number", "boolean", "string", "string", "array", "object", "object",
}

func (w *describer) required(s *connect.Schema) jsondata.Object {
	if values.IsUnion(s) {
		return w.nullable(s)
	}
	o := ofType(jsonTypes[s.Kind])
	o.SetText("title", s.Name)
	o.SetText("description", s.Doc)
	w.err = cmp.Or(w.err, w.Format.SetDefault(&o, s))
	if s.Version != 0 {
		o.Set("connect.version", s.Version)
	}
	if s.Kind <= connect.KindFloat64 || s.Kind == connect.KindBytes || s.Kind == connect.KindMap {
		o.Set("connect.type", s.Kind.String())
	}
	o.SetParams("connect.parameters", s.Params)
	switch {
	case s.Name == connect.DecimalName && w.Format.NumericDecimals:
		o.Set("type", "number")
	case s.Kind == connect.KindArray:
		o.Set("items", w.nullable(s.Elem))
	case s.Kind == connect.KindMap && s.Key.Kind == connect.KindString && !s.Key.Optional:
		o.Set("additionalProperties", w.nullable(s.Elem))
	case s.Kind == connect.KindMap:
		o.Set("type", "array")
		o.Set("items", w.properties(ofType("object"), values.EntryFields(s)...))
	case s.Kind == connect.KindStruct:
		return w.properties(o, s.Fields...)
	}
	return o
}

func (w *describer) properties(o jsondata.Object, fields ...connect.Field) jsondata.Object {
	var properties jsondata.Object
	var required []any
	for i, f := range fields {
		property := w.nullable(f.Schema)
		property.Set("connect.index", i)
		properties = append(properties, jsondata.Member{Name: f.Name, Value: property})
		if !f.Schema.Optional && w.OptionalNonRequired {
			required = append(required, f.Name)
		}
	}
	o.Set("properties", properties)
	if len(required) > 0 {
		o.Set("required", required)
	}
	if w.Closed {
		o.Set("additionalProperties", false)
	}
	return o
}
