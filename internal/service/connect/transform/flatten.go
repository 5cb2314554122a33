// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"fmt"
	"slices"

	"gregor/connect"
	"gregor/internal/base/bytesize"
	"gregor/internal/service/connect/cache"
	"gregor/internal/service/connect/convert/values"
)

// Differs from Kafka, whose Flatten has no setting for null, and always takes the default.
func flatten() []connect.Plugin {
	const doc = "Moves the fields of nested structs or maps to the top level."
	delimiter := connect.Setting{Name: "delimiter", Default: ".", Doc: "What joins the names of the levels."}
	forKey := func(c connect.Config) (edit, error) { return newFlatten(c.With(useDefaults.Name, "true")) }
	return slices.Concat(
		onPart("Flatten$Key", doc, keyOf, forKey, delimiter),
		onPart("Flatten$Value", doc, valueOf, newFlatten, delimiter,
			booleanSetting(useDefaults.Name, useDefaults.Default, "Whether a field that is null counts as its default. In a key it always does.")))
}

// maxNameBytes bounds the names of one record, since a long name is repeated for every field below it.
const maxNameBytes = 16 << 20

var errLongNames = fmt.Errorf("the flattened names would take more than %s", bytesize.Text(maxNameBytes))

type flattener struct {
	nameBytes int // made for this record
	delimiter string
	defaults  bool
	schemas   cache.Map[*connect.Schema, *connect.Schema]
}

func newFlatten(c connect.Config) (edit, error) {
	f := &flattener{delimiter: c.String("delimiter"), defaults: c.Bool(useDefaults.Name)}
	return edit(f.edit).skipNull, nil
}

func (f *flattener) edit(_ *connect.Record, d connect.Data) (connect.Data, error) {
	f.nameBytes = 0
	if d.Schema == nil {
		m, err := asMap(d.Value)
		flat := make(map[string]any, len(m))
		f.addEntries(flat, "", m)
		if f.nameBytes > maxNameBytes {
			err = errLongNames
		}
		return connect.Data{Value: flat}, err
	}
	v, err := asStruct(d.Value)
	if err != nil {
		return d, err
	}
	s, err := f.schemas.Get(v.Schema, f.schema)
	if err != nil {
		return d, err
	}
	return structData(connect.Struct{Schema: s, Values: f.appendLeaves(make([]any, 0, len(s.Fields)), v.Schema, d.Value)}, nil)
}

func (f *flattener) join(prefix, name string) string {
	f.nameBytes += len(prefix) + len(name)
	if prefix == "" || f.nameBytes > maxNameBytes {
		return name
	}
	return prefix + f.delimiter + name
}

// addEntries goes in sorted order, so that the same entry always wins if two get one name.
func (f *flattener) addEntries(flat map[string]any, prefix string, m map[string]any) {
	for _, name := range values.SortedKeys(make([]string, 0, 16), m) {
		if nested, ok := m[name].(map[string]any); ok {
			f.addEntries(flat, f.join(prefix, name), nested)
		} else {
			flat[f.join(prefix, name)] = m[name]
		}
	}
}

func (f *flattener) schema(s *connect.Schema) (*connect.Schema, error) {
	flat := derive(s, connect.KindStruct)
	if err := f.addFields(flat, "", s); err != nil {
		return nil, err
	}
	if f.nameBytes > maxNameBytes {
		return nil, errLongNames
	}
	return flat, distinctFields(flat)
}

// addFields passes the optionality and the default of a struct on to its fields.
func (f *flattener) addFields(flat *connect.Schema, prefix string, parent *connect.Schema) error {
	for i, field := range parent.Fields {
		name, s := f.join(prefix, field.Name), *field.Schema
		s.Optional = s.Optional || parent.Optional
		if inherited, ok := parent.Default.(connect.Struct); ok && s.Default == nil {
			s.Default = inherited.At(i)
		}
		switch s.Kind {
		case connect.KindMap:
			return fmt.Errorf("field %s is a map, which cannot be flattened in data with a schema", name)
		case connect.KindStruct:
			if err := f.addFields(flat, name, &s); err != nil {
				return err
			}
		default:
			flat.Fields = append(flat.Fields, connect.Field{Name: name, Schema: &s})
		}
	}
	return nil
}

func (f *flattener) appendLeaves(leaves []any, s *connect.Schema, value any) []any {
	if s.Kind != connect.KindStruct {
		return append(leaves, value)
	}
	v, present := value.(connect.Struct)
	for i, field := range s.Fields {
		value = nil
		if present {
			value = fieldValue(v, i, f.defaults && field.Schema.Kind != connect.KindStruct)
		}
		leaves = f.appendLeaves(leaves, field.Schema, value)
	}
	return leaves
}
