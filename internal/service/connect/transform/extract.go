// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"gregor/connect"
	"gregor/internal/service/connect/cache"
	"gregor/internal/service/connect/convert/values"
)

func extractField() []connect.Plugin {
	return onKeyOrValue("ExtractField", "Replaces a struct or a map by one of its fields.", newExtractField,
		required("field", "The field to extract."), fieldSyntax, useDefaults)
}

func newExtractField(c connect.Config) (edit, error) {
	p, err := parsePath(c, c.String("field"))
	if err != nil {
		return nil, connect.InvalidSetting("field", "%v", err)
	}
	defaults := c.Bool(useDefaults.Name)
	return func(_ *connect.Record, d connect.Data) (connect.Data, error) { return p.get(d, defaults) }, nil
}

func hoistField() []connect.Plugin {
	return onKeyOrValue("HoistField", "Wraps the key or value in a struct or a map with one field.", newHoistField,
		required("field", "The name of the field."))
}

func newHoistField(c connect.Config) (edit, error) {
	name := c.String("field")
	var schemas cache.Map[*connect.Schema, *connect.Schema]
	return func(_ *connect.Record, d connect.Data) (connect.Data, error) {
		if d.Schema == nil {
			return connect.Data{Value: map[string]any{name: d.Value}}, nil
		}
		s, err := schemas.Get(d.Schema, func(s *connect.Schema) (*connect.Schema, error) {
			return structFrom(s, connect.Field{Name: name, Schema: s}), nil
		})
		return structData(connect.Struct{Schema: s, Values: []any{d.Value}}, err)
	}, nil
}

// structFrom returns a new struct for data of the schema origin. It passes on the mark of a recursive
// schema, by which sinks keep the columns and the keys that they had inferred for such data.
func structFrom(origin *connect.Schema, fields ...connect.Field) *connect.Schema {
	s := &connect.Schema{Kind: connect.KindStruct, Fields: fields}
	if values.HasJSONFields(origin) {
		values.MarkJSONFields(s)
	}
	return s
}

func valueToKey() []connect.Plugin {
	return onRecord("ValueToKey", "Replaces the key by a struct or a map of fields of the value.", newValueToKey,
		requiredList("fields", "The fields that make the key."), fieldSyntax,
		booleanSetting(useDefaults.Name, "true", "Whether a field that is null counts as its default."))
}

type keyMaker struct {
	names   []string
	paths   []path
	structs *reshaper
}

func newValueToKey(c connect.Config) (change, error) {
	k := &keyMaker{names: c.List("fields")}
	k.structs = newReshaper(c, k.layout)
	for _, name := range k.names {
		p, err := parsePath(c, name)
		if err != nil {
			return nil, connect.InvalidSetting("fields", "%v", err)
		}
		k.paths = append(k.paths, p)
	}
	return func(r *connect.Record) error {
		if r.Value.Schema == nil {
			return k.fromMap(r)
		}
		return k.fromStruct(r)
	}, nil
}

func (k *keyMaker) layout(s *connect.Schema) (*layout, error) {
	l := newLayout(structFrom(s))
	for i, p := range k.paths {
		field, err := p.schema(s)
		if err != nil {
			return nil, err
		}
		l.add(connect.Field{Name: k.names[i], Schema: field}, -1)
	}
	return l, distinctFields(l.schema)
}

func (k *keyMaker) fromMap(r *connect.Record) error {
	if _, err := asMap(r.Value.Value); err != nil {
		return err
	}
	key := make(map[string]any, len(k.paths))
	for i, p := range k.paths {
		field, err := p.get(r.Value, false)
		if err != nil {
			return err
		}
		key[k.names[i]] = field.Value
	}
	r.Key = connect.Data{Value: key}
	return nil
}

func (k *keyMaker) fromStruct(r *connect.Record) error {
	key, err := k.structs.reshape(r.Value.Value)
	if err != nil {
		return err
	}
	for i, p := range k.paths {
		field, err := p.get(r.Value, k.structs.defaults)
		if err == nil && field.Value == nil {
			err = field.Schema.Validate(nil)
		}
		if err != nil {
			return values.InField(k.names[i], err)
		}
		key.Values[i] = field.Value
	}
	r.Key = connect.Data{Schema: key.Schema, Value: key}
	return nil
}
