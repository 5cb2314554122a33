// SPDX-License-Identifier: Apache-2.0

package schemadata

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/service/connect/convert/values"
)

// Parse returns the Connect schema for a JSON Schema, or nil if Connect cannot
// express it: when it leaves the type of some value open. A recursive property becomes a values.JSONField.
func (o Options) Parse(text string, imports map[string]string, version int32) (_ *connect.Schema, err error) {
	m := mapper{Options: o, imports: map[string]any{}, budget: 100_000}
	for name, text := range imports {
		if m.imports[name], err = jsondata.ParseDocument(text); err != nil {
			return nil, err
		}
	}
	if m.root, err = jsondata.ParseDocument(text); err != nil {
		return nil, err
	}
	s := m.schema(m.root)
	if m.budget < 0 || !values.Finite(s) {
		return nil, nil
	}
	s.Version = cmp.Or(s.Version, version)
	if m.hasJSONFields {
		values.MarkJSONFields(s)
		markStructs(s)
	}
	return s, nil
}

// markStructs marks the inner structs too, because a transform may make any of them the root.
func markStructs(s *connect.Schema) {
	for _, f := range s.Fields {
		if f.Schema.Kind == connect.KindStruct {
			values.MarkJSONFields(f.Schema)
			markStructs(f.Schema)
		}
	}
}

// A mapper returns a new schema from every call, of kind 0 where the type is open.
type mapper struct {
	Options
	root          any // the document that is being read
	imports       map[string]any
	budget, depth int

	enclosing     []*jsondata.Member // the first keyword of each schema that is being read
	recurs        bool               // The current property refers to an enclosing schema.
	hasJSONFields bool
}

func (m *mapper) schema(doc any) *connect.Schema {
	defer func() { m.depth-- }()
	m.depth++
	if m.depth > values.MaxDepth {
		m.budget = 0
	}
	o, _ := doc.(jsondata.Object)
	m.budget -= 1 + len(o)/8
	if m.budget < 0 {
		return &connect.Schema{}
	}
	if len(o) > 0 {
		if slices.Contains(m.enclosing, &o[0]) {
			m.recurs = true
			return inexpressible()
		}
		m.enclosing = append(m.enclosing, &o[0])
		defer func() { m.enclosing = m.enclosing[:len(m.enclosing)-1] }()
	}

	s := m.typed(o)
	if o.Has("$ref") {
		s = intersect(m.reference(o.Text("$ref")), s)
	}
	for _, part := range jsondata.Get[[]any](o, "allOf") {
		s = intersect(s, m.schema(part))
	}
	if alternatives := slices.Concat(jsondata.Get[[]any](o, "oneOf"), jsondata.Get[[]any](o, "anyOf")); len(alternatives) > 0 {
		s = intersect(s, m.union(alternatives))
	}
	m.annotate(s, o)
	return s
}

func (m *mapper) annotate(s *connect.Schema, o jsondata.Object) {
	s.Name, s.Doc = cmp.Or(s.Name, o.Text("title")), cmp.Or(o.Text("description"), s.Doc)
	s.Version = cmp.Or(int32(o.Int("connect.version")), s.Version)
	if o.Has("connect.parameters") {
		s.Params = o.Params("connect.parameters")
	}
	if o.Has("default") && values.Finite(s) {
		if v, err := m.Format.Decode(jsondata.Document(o.Get("default")), s); err == nil {
			s.Default = v
		}
	}
}

// intersect joins two schemas that both hold. It gives up where a field could get lost.
func intersect(a, b *connect.Schema) *connect.Schema {
	switch {
	case a.Kind == 0:
		return b
	case b.Kind == 0 || a.Kind < connect.KindArray:
		return a
	case a.Kind != connect.KindStruct || b.Kind != connect.KindStruct || values.IsUnion(a) || values.IsUnion(b):
		return inexpressible()
	}
	a.Default = nil
	for _, f := range b.Fields {
		if i := a.Index(f.Name); i < 0 {
			a.Fields = append(a.Fields, f)
		} else {
			a.Fields[i].Schema = intersect(a.Fields[i].Schema, f.Schema)
		}
	}
	return a
}

// inexpressible is not values.Finite, and stays so in an intersection.
func inexpressible() *connect.Schema { return &connect.Schema{Kind: connect.KindArray} }

func (m *mapper) reference(ref string) *connect.Schema {
	defer func(root any) { m.root = root }(m.root)
	name, fragment, _ := strings.Cut(ref, "#")
	if name != "" {
		m.root = m.imports[name]
	}
	pointer, err := url.PathUnescape(fragment)
	steps, doc := strings.Split(pointer, "/"), m.root
	for _, step := range steps[1:] {
		o, _ := doc.(jsondata.Object)
		doc = o.Get(strings.ReplaceAll(strings.ReplaceAll(step, "~1", "/"), "~0", "~"))
	}
	if err != nil || steps[0] != "" || doc == nil {
		return inexpressible()
	}
	return m.schema(doc)
}

func (m *mapper) union(alternatives []any) *connect.Schema {
	u := &connect.Schema{Kind: connect.KindStruct, Name: values.JSONUnion}
	for _, doc := range alternatives {
		if o, _ := doc.(jsondata.Object); o.Text("type") == "null" {
			u.Optional = true
			continue
		}
		s := m.schema(doc)
		u.Optional = u.Optional || s.Optional
		u.Fields = append(u.Fields, connect.Field{Name: values.JSONUnion + ".field." + strconv.Itoa(len(u.Fields)), Schema: s})
	}
	if len(u.Fields) == 1 {
		u.Fields[0].Schema.Optional = u.Optional
		return u.Fields[0].Schema
	}
	for _, f := range u.Fields {
		f.Schema.Optional, f.Schema.Default = true, nil
	}
	return u
}

func (m *mapper) typed(o jsondata.Object) *connect.Schema {
	if types, ok := o.Get("type").([]any); ok {
		var alternatives []any
		for _, typ := range types {
			// The caller applies these keywords once, to the union as a whole.
			alternative := slices.DeleteFunc(slices.Clone(o), combinesSchemas)
			alternative.Set("type", values.Literal(typ))
			alternatives = append(alternatives, alternative)
		}
		return m.union(alternatives)
	}
	switch typ := o.Text("type"); {
	case o.Has("patternProperties") || o.Has("prefixItems") || o.Has("if") || o.Has("dependentSchemas"):
		return inexpressible()
	case typ == "object" || (typ == "" && o.Has("properties")):
		return m.object(o)
	case typ == "array":
		items := m.schema(o.Get("items"))
		if key, value := items.Index("key"), items.Index("value"); o.Text("connect.type") == "map" && key >= 0 && value >= 0 {
			return &connect.Schema{Kind: connect.KindMap, Key: items.Fields[key].Schema, Elem: items.Fields[value].Schema}
		}
		return &connect.Schema{Kind: connect.KindArray, Elem: items}
	}
	return &connect.Schema{Kind: scalarKind(o), Optional: o.Text("type") == "null"}
}

func combinesSchemas(keyword jsondata.Member) bool {
	return strings.HasSuffix(keyword.Name, "Of") || keyword.Name == "$ref"
}

func scalarKind(o jsondata.Object) connect.Kind {
	for k := connect.KindInt8; k <= connect.KindBytes; k++ {
		if o.Text("connect.type") == k.String() {
			return k
		}
	}
	switch o.Text("type") {
	case "integer":
		return connect.KindInt64
	case "number":
		return connect.KindFloat64
	case "boolean":
		return connect.KindBool
	case "string", "null":
		return connect.KindString
	}
	symbols := jsondata.Get[[]any](o, "enum")
	notString := func(v any) bool { return connect.KindOf(v) != connect.KindString }
	if o.Text("const") != "" || (len(symbols) > 0 && !slices.ContainsFunc(symbols, notString)) {
		return connect.KindString
	}
	return 0
}

// A property that is not listed as required is optional, unless a converter wrote the schema: those list none.
func (m *mapper) object(o jsondata.Object) *connect.Schema {
	properties := slices.Clone(jsondata.Get[jsondata.Object](o, "properties"))
	others := jsondata.Get[jsondata.Object](o, "additionalProperties")
	switch {
	case len(others) > 0 && len(properties) > 0:
		return inexpressible()
	case len(others) > 0:
		return &connect.Schema{Kind: connect.KindMap, Key: &connect.Schema{Kind: connect.KindString}, Elem: m.schema(others)}
	case len(properties) == 0 && o.Get("additionalProperties") != false:
		return &connect.Schema{}
	}
	body := func(p jsondata.Member) jsondata.Object {
		o, _ := p.Value.(jsondata.Object)
		return o
	}
	slices.SortStableFunc(properties, func(a, b jsondata.Member) int {
		return cmp.Compare(body(a).Int("connect.index"), body(b).Int("connect.index"))
	})
	s, required := &connect.Schema{Kind: connect.KindStruct}, jsondata.Get[[]any](o, "required")
	for _, p := range properties {
		field := m.property(p.Value)
		if m.budget < 0 {
			break
		}
		if (m.OptionalNonRequired || !body(p).Has("connect.index")) && !slices.Contains(required, any(p.Name)) {
			field.Optional = true
		}
		s.Fields = append(s.Fields, connect.Field{Name: p.Name, Schema: field})
	}
	return s
}

func (m *mapper) property(doc any) *connect.Schema {
	defer func(outer bool) { m.recurs = outer }(m.recurs)
	m.recurs = false
	s := m.schema(doc)
	if !m.recurs {
		return s
	}
	m.hasJSONFields = true
	return values.JSONField()
}
