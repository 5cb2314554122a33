// SPDX-License-Identifier: Apache-2.0

package avrodata

import (
	"cmp"
	"maps"
	"strconv"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/service/connect/convert/values"
)

// connectKinds is indexed by kind. Null is an optional string.
var connectKinds = [...]connect.Kind{
	connect.KindString, connect.KindBool, connect.KindInt32, connect.KindInt64, connect.KindFloat32, connect.KindFloat64, connect.KindBytes,
	connect.KindString, connect.KindBytes, connect.KindString, connect.KindArray, connect.KindMap, connect.KindStruct, connect.KindStruct,
}

const defaultPrecision = 64

// A mapper derives Connect's schemas from Avro's types.
type mapper struct {
	Options
	defaults []pendingDefault // converted last, when recursive types are complete
}

type pendingDefault struct {
	typ    *node
	schema *connect.Schema
	doc    any
}

// use returns a schema of its own for one use of a type, perhaps in a field.
func (m *mapper) use(n *node, field jsondata.Object) *connect.Schema {
	typ := cmp.Or(n.only(), n)
	if typ.only() != nil {
		return m.use(typ, field)
	}
	s := *m.schema(typ)
	s.Optional = n.kind == nullType || n.kind == unionType && n.null >= 0
	for _, doc := range []any{typ.doc.Get("connect.default"), field.Get("default")} {
		if doc != nil {
			m.defaults = append(m.defaults, pendingDefault{n, &s, doc})
		}
	}
	return &s
}

// setDefaults leaves out a default that does not fit its type, as old schemas have them.
func (m *mapper) setDefaults() {
	var e encoder
	d := decoder{budget: baseBudget}
	for _, p := range m.defaults {
		e.out = nil
		if e.defaultValue(p.typ, p.doc, 0) == nil {
			d.rest, d.err = e.out, nil
			if v := d.value(p.typ, p.schema, 0); d.err == nil {
				p.schema.Default = v
			}
		}
	}
}

func (m *mapper) schema(n *node) *connect.Schema {
	if n.schema != nil {
		return n.schema
	}
	s := basicSchema(n)
	annotate(s, n.doc)
	switch n.kind {
	case recordType:
		// Copies that a recursive type takes meanwhile share this slice.
		n.schema, s.Fields = s, make([]connect.Field, len(n.fields))
		for i, f := range n.fields {
			s.Fields[i] = connect.Field{Name: f.name, Schema: m.use(f.typ, f.doc)}
		}
	case unionType:
		s.Fields = m.members(n)
	case mapType:
		s.Key, s.Elem = &connect.Schema{Kind: connect.KindString}, m.use(n.elem, nil)
	case arrayType:
		s.Elem = m.use(n.elem, nil)
		if n.holdsEntries() {
			s.Kind, s.Key, s.Elem = connect.KindMap, s.Elem.Fields[0].Schema, s.Elem.Fields[1].Schema
		}
	}
	n.schema = s
	return s
}

func (m *mapper) members(union *node) (fields []connect.Field) {
	taken := values.Names{}
	for i, b := range union.branches {
		if i == union.null {
			continue
		}
		_, name := values.SplitName(b.name)
		if m.Enhanced || taken[name] {
			name = b.name
		}
		fields = append(fields, connect.Field{Name: taken.Unique(name), Schema: m.use(b, nil).AsOptional()})
	}
	return fields
}

func basicSchema(n *node) *connect.Schema {
	s := &connect.Schema{Kind: connectKinds[n.kind]}
	switch {
	case n.logical == "decimal" && s.Kind == connect.KindBytes:
		s = connect.DecimalSchema(int32(n.doc.Int("scale")))
		if precision := n.doc.Int("precision"); precision != defaultPrecision {
			s.Params[connect.PrecisionParam] = strconv.FormatInt(precision, 10)
		}
	case n.logical == "date" && n.kind == intType:
		s = connect.DateSchema()
	case n.logical == "time-millis" && n.kind == intType:
		s = connect.TimeSchema()
	case n.logical == "timestamp-millis" && n.kind == longType:
		s = connect.TimestampSchema()
	case n.kind == intType:
		s.Kind = values.SmallInt(n.doc.Text("connect.type"))
	case n.kind == fixedType:
		s.Name, s.Params = n.name, map[string]string{sizeParam: strconv.Itoa(n.size)}
	case n.kind == enumType:
		s.Name, s.Params = n.name, map[string]string{enumParam: n.name}
		for _, symbol := range n.symbols {
			s.Params[enumParam+"."+symbol] = symbol
		}
	case n.kind == unionType:
		s.Name = values.AvroUnion
	case n.kind == recordType && !strings.HasPrefix(n.name, defaultName):
		s.Name = n.name
	}
	return s
}

// annotate restores what Avro has no word for from the "connect." properties.
func annotate(s *connect.Schema, doc jsondata.Object) {
	s.Name = cmp.Or(doc.Text("connect.name"), s.Name)
	s.Version = cmp.Or(int32(doc.Int("connect.version")), s.Version)
	s.Doc = cmp.Or(doc.Text("connect.doc"), doc.Text("doc"))
	if params := doc.Params("connect.parameters"); params != nil {
		maps.Copy(params, s.Params)
		s.Params = params
	}
}
