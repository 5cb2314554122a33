// SPDX-License-Identifier: Apache-2.0

package jsondata

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/cache"
	"gregor/internal/service/connect/convert/values"
)

// Envelope reads and writes {"schema":…,"payload":…}. It is for one goroutine.
type Envelope struct {
	Format
	written cache.Map[*connect.Schema, string]
	read    cache.Map[string, *connect.Schema]

	// A record that begins like the one before it has the same schema, which need not be scanned.
	lastPrefix string
	lastSchema *connect.Schema
}

var errNoEnvelope = errors.New(`JsonConverter with schemas.enable requires "schema" and "payload" fields and no others; for plain JSON, set schemas.enable=false on the converter`)

// Append writes the data with its schema.
func (e *Envelope) Append(dst []byte, d connect.Data) ([]byte, error) {
	prefix, err := e.written.Get(d.Schema, func(s *connect.Schema) (string, error) {
		doc, err := e.describe(s, 0)
		return `{"schema":` + Document(doc) + `,"payload":`, err
	})
	if err != nil {
		return nil, err
	}
	if dst, err = e.Format.Append(append(dst, prefix...), d.Schema, d.Value); err != nil {
		return nil, err
	}
	return append(dst, '}'), nil
}

// Decode reads data with its schema.
func (e *Envelope) Decode(text string) (connect.Data, error) {
	if d, ok := e.decodeWithLastSchema(text); ok {
		return d, nil
	}
	schemaText, payload, prefix, err := splitEnvelope(text)
	if err != nil {
		return connect.Data{}, err
	}
	schema, err := e.read.Get(strings.Clone(schemaText), e.ParseSchema)
	if err != nil {
		return connect.Data{}, err
	}
	e.lastPrefix, e.lastSchema = prefix, schema
	v, err := e.Format.Decode(payload, schema)
	return connect.Data{Schema: schema, Value: v}, err
}

// decodeWithLastSchema leaves all errors to the general path, which words them for the whole envelope.
func (e *Envelope) decodeWithLastSchema(text string) (connect.Data, bool) {
	if e.lastPrefix == "" || !strings.HasPrefix(text, e.lastPrefix) {
		return connect.Data{}, false
	}
	d := decoder{scanner: newScanner(text), Format: e.Format}
	d.Pos = len(e.lastPrefix)
	d.Depth = 1
	v, err := d.value(e.lastSchema)
	if err != nil || !d.Accept('}') || !d.AtEnd() {
		return connect.Data{}, false
	}
	return connect.Data{Schema: e.lastSchema, Value: v}, true
}

// splitEnvelope also returns all text before the payload, if that includes the schema.
func splitEnvelope(text string) (schema, payload, prefix string, err error) {
	s := newScanner(text)
	if s.Peek() != '{' {
		return "", "", "", errNoEnvelope
	}
	err = s.Object(func(name string) (err error) {
		switch {
		case name == "schema" && schema == "":
			schema, err = s.Raw()
		case name == "payload" && payload == "":
			if schema != "" {
				prefix = text[:s.Pos]
			}
			payload, err = s.Raw()
		default:
			err = errNoEnvelope
		}
		return err
	})
	switch {
	case err != nil:
		return "", "", "", err
	case schema == "" || payload == "":
		return "", "", "", errNoEnvelope
	}
	return schema, payload, prefix, s.End()
}

// typeNames is indexed by connect.Kind.
var typeNames = []string{"", "int8", "int16", "int32", "int64", "float", "double", "boolean", "string", "bytes", "array", "map", "struct"}

// describe returns an Object, or nil for a nil schema.
func (f Format) describe(s *connect.Schema, depth int) (any, error) {
	switch {
	case s == nil:
		return nil, nil
	case depth > values.MaxDepth:
		return nil, values.ErrTooDeep
	case s.Kind == 0 || s.Kind > connect.KindStruct:
		return nil, errors.New("the schema has no kind")
	}
	o := Object{{"type", typeNames[s.Kind]}}
	if err := f.describeParts(&o, s, depth+1); err != nil {
		return nil, err
	}
	o.Set("optional", s.Optional)
	o.SetText("name", s.Name)
	if s.Version != 0 {
		o.Set("version", s.Version)
	}
	o.SetText("doc", s.Doc)
	o.SetParams("parameters", s.Params)
	err := f.SetDefault(&o, s)
	return o, err
}

// SetDefault sets the member "default" if the schema has a default.
func (f Format) SetDefault(o *Object, s *connect.Schema) error {
	if s.Default == nil {
		return nil
	}
	text, err := f.Append(nil, s, s.Default)
	if err != nil {
		return fmt.Errorf("default: %w", err)
	}
	o.Set("default", Raw(text))
	return nil
}

func (f Format) describeParts(o *Object, s *connect.Schema, depth int) (err error) {
	part := func(s *connect.Schema) (doc any) {
		if err == nil {
			doc, err = f.describe(s, depth)
		}
		return doc
	}
	switch s.Kind {
	case connect.KindArray:
		o.Set("items", part(s.Elem))
	case connect.KindMap:
		o.Set("keys", part(s.Key))
		o.Set("values", part(s.Elem))
	case connect.KindStruct:
		fields := make([]any, len(s.Fields))
		for i, field := range s.Fields {
			doc, _ := part(field.Schema).(Object)
			fields[i] = append(doc, Member{"field", field.Name})
		}
		o.Set("fields", fields)
	}
	return err
}

// ParseSchema reads the schema of an envelope. It returns nil for null.
func (f Format) ParseSchema(text string) (*connect.Schema, error) {
	doc, err := ParseDocument(text)
	if err != nil || doc == nil {
		return nil, err
	}
	o, _ := doc.(Object)
	return f.schema(o)
}

func (f Format) schema(o Object) (_ *connect.Schema, err error) {
	kind := slices.Index(typeNames, o.Text("type"))
	if kind <= 0 {
		return nil, fmt.Errorf(`the "type" of a schema is one of %s; found %.40q`, strings.Join(typeNames[1:], ", "), o.Text("type"))
	}
	s := &connect.Schema{
		Kind: connect.Kind(kind), Optional: Get[bool](o, "optional"), Name: o.Text("name"),
		Version: int32(o.Int("version")), Doc: o.Text("doc"), Params: o.Params("parameters"),
	}
	switch s.Kind {
	case connect.KindArray:
		s.Elem, err = f.partSchema(o, "items")
	case connect.KindMap:
		if s.Key, err = f.partSchema(o, "keys"); err != nil {
			return nil, err
		}
		s.Elem, err = f.partSchema(o, "values")
	case connect.KindStruct:
		s.Fields, err = f.fieldSchemas(o)
	}
	if err != nil {
		return nil, err
	}
	if o.Has("default") {
		s.Default, err = f.Decode(Document(o.Get("default")), s)
	}
	return s, err
}

func (f Format) partSchema(o Object, name string) (*connect.Schema, error) {
	part := Get[Object](o, name)
	if part == nil {
		return nil, fmt.Errorf("a schema of type %s needs %q", o.Text("type"), name)
	}
	return f.schema(part)
}

func (f Format) fieldSchemas(o Object) ([]connect.Field, error) {
	list := Get[[]any](o, "fields")
	if list == nil {
		return nil, errors.New(`a schema of type struct needs the array "fields"`)
	}
	var fields []connect.Field
	taken := map[string]bool{"": true}
	for i, doc := range list {
		field, _ := doc.(Object)
		name := field.Text("field")
		if taken[name] {
			return nil, fmt.Errorf(`field %d of a struct needs a name of its own in "field"`, i+1)
		}
		taken[name] = true
		s, err := f.schema(field)
		if err != nil {
			return nil, values.InField(name, err)
		}
		fields = append(fields, connect.Field{Name: name, Schema: s})
	}
	return fields, nil
}
