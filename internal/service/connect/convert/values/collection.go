// SPDX-License-Identifier: Apache-2.0

package values

import (
	"fmt"
	"slices"

	"gregor/connect"
	"gregor/internal/base/jsontext"
)

// MaxDepth is how deeply values and schemas may be nested.
const MaxDepth = 500

// ErrTooDeep refuses a value or a schema beyond MaxDepth.
var ErrTooDeep error = jsontext.DepthError(MaxDepth)

// InField adds the name of a field to an error, unless that would repeat it hundreds of times.
func InField(name string, err error) error {
	if len(err.Error()) > 300 {
		return err
	}
	return fmt.Errorf("field %s: %w", name, err)
}

// SortedKeys appends the keys of m to the empty buffer and sorts them.
func SortedKeys[V any](buffer []string, m map[string]V) []string {
	for k := range m {
		buffer = append(buffer, k)
	}
	slices.Sort(buffer)
	return buffer
}

// Entries lists a map or the fields of a struct, always in the same order.
func Entries(v any) connect.Map {
	var entries connect.Map
	switch v := v.(type) {
	case connect.Map:
		return v
	case map[string]any:
		for _, k := range SortedKeys(make([]string, 0, 16), v) {
			entries = append(entries, connect.MapEntry{Key: k, Value: v[k]})
		}
	case connect.Struct:
		for i, f := range v.Schema.Fields {
			entries = append(entries, connect.MapEntry{Key: f.Name, Value: v.At(i)})
		}
	}
	return entries
}

// EntryFields returns the fields of a struct that stands for one entry of a map with the schema s.
func EntryFields(s *connect.Schema) []connect.Field {
	return []connect.Field{{Name: "key", Schema: s.Key}, {Name: "value", Schema: s.Elem}}
}

// FromEntries returns entries in the Go type of a map with the schema s.
func FromEntries(s *connect.Schema, entries connect.Map) any {
	if s.Key.Kind != connect.KindString {
		return entries
	}
	m := make(map[string]any, len(entries))
	for _, e := range entries {
		key, ok := e.Key.(string)
		if !ok {
			return entries
		}
		m[key] = e.Value
	}
	return m
}

// Schemaless returns v with every struct in it turned into a map, and every union into its member.
func Schemaless(v any) any {
	switch x := v.(type) {
	case []any:
		list := make([]any, len(x))
		for i, e := range x {
			list[i] = Schemaless(e)
		}
		return list
	case connect.Struct:
		if IsUnion(x.Schema) {
			_, member := Member(x)
			return Schemaless(member)
		}
	case map[string]any, connect.Map:
	default:
		return v
	}
	entries := slices.Clone(Entries(v))
	for i, e := range entries {
		entries[i] = connect.MapEntry{Key: Schemaless(e.Key), Value: Schemaless(e.Value)}
	}
	return FromEntries(&connect.Schema{Key: &connect.Schema{Kind: connect.KindString}}, entries)
}

// Connect has no unions. A struct with one of these names stands for one, with
// an optional field for each member.
const (
	AvroUnion = "io.confluent.connect.avro.Union"
	JSONUnion = "io.confluent.connect.json.OneOf"
)

// IsUnion reports whether s stands for a union of Avro or of JSON Schema.
func IsUnion(s *connect.Schema) bool {
	return s.Kind == connect.KindStruct && (s.Name == AvroUnion || s.Name == JSONUnion)
}

// Member returns the field of a union that is set, or -1 and nil.
func Member(union connect.Struct) (int, any) {
	for i, v := range union.Values {
		if v != nil {
			return i, v
		}
	}
	return -1, nil
}

// Finite reports whether s can be written out as a tree: no part of it is
// missing, it does not contain itself, and it has at most 100,000 nodes.
func Finite(s *connect.Schema) bool {
	budget := 100_000
	var visit func(s *connect.Schema, depth int) bool
	visit = func(s *connect.Schema, depth int) bool {
		budget--
		if s == nil || budget < 0 || depth > MaxDepth {
			return false
		}
		switch s.Kind {
		case connect.KindArray:
			return visit(s.Elem, depth+1)
		case connect.KindMap:
			return visit(s.Key, depth+1) && visit(s.Elem, depth+1)
		case connect.KindStruct:
			return !slices.ContainsFunc(s.Fields, func(f connect.Field) bool { return !visit(f.Schema, depth+1) })
		}
		return 0 < s.Kind && s.Kind < connect.KindArray
	}
	return visit(s, 0)
}
