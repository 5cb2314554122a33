// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"fmt"
	"maps"

	"gregor/connect"
	"gregor/internal/service/connect/cache"
	"gregor/internal/service/connect/convert/values"
)

func asMap(v any) (map[string]any, error) {
	m, ok := v.(map[string]any)
	if !ok {
		return nil, noFields("map", v)
	}
	return m, nil
}

func asStruct(v any) (connect.Struct, error) {
	s, ok := v.(connect.Struct)
	if !ok {
		return s, noFields("struct", v)
	}
	return s, nil
}

func noFields(expected string, v any) error {
	hint := ""
	switch v.(type) {
	case nil:
		hint = "; the predicate RecordIsTombstone with negate=true skips tombstones"
	case string, []byte:
		hint = "; fields come from a converter such as JsonConverter, or from HoistField"
	}
	return fmt.Errorf("expected a %s, found %s%s", expected, connect.TypeName(v), hint)
}

// editMap changes a copy of a map.
func editMap(v any, update func(map[string]any) error) (connect.Data, error) {
	m, err := asMap(v)
	if err != nil {
		return connect.Data{}, err
	}
	m = maps.Clone(m)
	if m == nil {
		m = map[string]any{}
	}
	return connect.Data{Value: m}, update(m)
}

func fieldValue(v connect.Struct, i int, defaults bool) any {
	if defaults {
		return v.At(i)
	}
	return v.Values[i]
}

// A layout says how to make structs of a new schema from those of an old one.
type layout struct {
	schema  *connect.Schema
	sources []source // by new field
}

type source struct {
	index   int                    // of the old field; -1 for none
	convert func(any) (any, error) // may be nil; not called for null
}

// derive returns a required schema without a default that has the metadata of s.
func derive(s *connect.Schema, kind connect.Kind) *connect.Schema {
	return &connect.Schema{Kind: kind, Name: s.Name, Version: s.Version, Doc: s.Doc, Params: s.Params}
}

func newLayout(s *connect.Schema) *layout { return &layout{schema: derive(s, connect.KindStruct)} }

// copyLayout keeps all fields of s.
func copyLayout(s *connect.Schema) *layout {
	l := newLayout(s)
	for i, f := range s.Fields {
		l.add(f, i)
	}
	return l
}

func (l *layout) add(f connect.Field, from int) {
	l.schema.Fields = append(l.schema.Fields, f)
	l.sources = append(l.sources, source{index: from})
}

// keepNullability gives the new schema the optionality and the default of the old one.
func (l *layout) keepNullability(s *connect.Schema) (err error) {
	l.schema.Optional = s.Optional
	if v, ok := s.Default.(connect.Struct); ok {
		l.schema.Default, err = l.apply(v, true)
	}
	return err
}

func (l *layout) apply(v connect.Struct, defaults bool) (_ connect.Struct, err error) {
	out := connect.NewStruct(l.schema)
	for i, from := range l.sources {
		if from.index >= 0 {
			out.Values[i] = fieldValue(v, from.index, defaults)
		}
		if from.convert != nil && out.Values[i] != nil {
			if out.Values[i], err = from.convert(out.Values[i]); err != nil {
				return out, values.InField(l.schema.Fields[i].Name, err)
			}
		}
	}
	return out, nil
}

func distinctFields(s *connect.Schema) error {
	taken := values.Names{}
	for _, f := range s.Fields {
		if taken.Unique(f.Name) != f.Name {
			return fmt.Errorf("the result would have two fields named %s", f.Name)
		}
	}
	return nil
}

// A reshaper changes structs by a layout that it plans once for each schema.
type reshaper struct {
	plan     func(*connect.Schema) (*layout, error)
	layouts  cache.Map[*connect.Schema, *layout]
	defaults bool
}

func newReshaper(c connect.Config, plan func(*connect.Schema) (*layout, error)) *reshaper {
	return &reshaper{plan: plan, defaults: c.Bool(useDefaults.Name)}
}

func (r *reshaper) reshape(value any) (connect.Struct, error) {
	v, err := asStruct(value)
	if err != nil {
		return v, err
	}
	l, err := r.layouts.Get(v.Schema, r.plan)
	if err != nil {
		return v, err
	}
	return l.apply(v, r.defaults)
}

func structData(v connect.Struct, err error) (connect.Data, error) {
	return connect.Data{Schema: v.Schema, Value: v}, err
}

// convertFields returns an edit that converts the named fields of a map, and reshapes a struct.
// As in Kafka, a map gets null for a field that it lacks.
func convertFields(names []string, convert func(name string, v any) (any, error), structs *reshaper) edit {
	return func(_ *connect.Record, d connect.Data) (connect.Data, error) {
		if d.Schema != nil {
			return structData(structs.reshape(d.Value))
		}
		return editMap(d.Value, func(m map[string]any) (err error) {
			for _, name := range names {
				if m[name] == nil {
					m[name] = nil
				} else if m[name], err = convert(name, m[name]); err != nil {
					return values.InField(name, err)
				}
			}
			return nil
		})
	}
}
