// SPDX-License-Identifier: Apache-2.0

// Package avrodata maps Connect's schemas to Avro's and back, with the names and
// annotations of Confluent's AvroConverter, and reads and writes Avro's binary
// encoding straight from Connect's values.
package avrodata

import (
	"fmt"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/service/connect/convert/values"
)

// Options are the settings of AvroConverter that affect the mapping.
type Options struct {
	Enhanced   bool // enhanced.avro.schema.support
	NoMetadata bool // connect.meta.data=false
	Scrub      bool // scrub.invalid.names
	KeepNull   bool // ignore.default.for.nullables
}

const (
	defaultName  = "io.confluent.connect.avro.ConnectDefault"
	mapEntryName = "io.confluent.connect.avro.MapEntry"
	anythingName = "io.confluent.connect.avro.Anything"
	enumParam    = "io.confluent.connect.avro.Enum"
	sizeParam    = "connect.fixed.size"
)

// Codec reads and writes the values of one Avro schema. It may be used by several goroutines.
type Codec struct {
	root     *node
	schema   *connect.Schema
	finite   bool
	keepNull bool
}

type kind uint8

const (
	nullType kind = iota
	booleanType
	intType
	longType
	floatType
	doubleType
	bytesType
	stringType
	fixedType
	enumType
	arrayType
	mapType
	recordType
	unionType
)

var kindNames = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string", "fixed", "enum", "array", "map", "record", "union"}

// A node is an Avro type. Named types are shared, so nodes may form cycles.
type node struct {
	kind     kind
	name     string // the full name, or that of the kind
	logical  string
	doc      jsondata.Object
	size     int
	symbols  []string
	elem     *node
	fields   []field
	branches []*node
	null     int             // the index of a union's null branch, or -1
	schema   *connect.Schema // before a field or a union adds a default or makes it optional
}

type field struct {
	name string
	typ  *node
	doc  jsondata.Object
}

// Parse reads an Avro schema. Imports are the schemas that it refers to. A
// version other than 0 is given to a Connect schema that does not state one.
func (o Options) Parse(text string, imports map[string]string, version int32) (*Codec, error) {
	p := parser{named: map[string]*node{}}
	for _, name := range values.SortedKeys(nil, imports) {
		p.document(imports[name])
	}
	root := p.document(text)
	for name, n := range p.named {
		if n.doc == nil && p.err == nil {
			p.err = fmt.Errorf("the type %q is not defined", name)
		}
	}
	if p.err != nil {
		return nil, fmt.Errorf("invalid Avro schema: %w", p.err)
	}
	m := mapper{Options: o}
	schema := m.use(root, nil)
	m.setDefaults()
	if schema.Version == 0 {
		schema.Version = version
	}
	return &Codec{root: root, schema: schema, finite: values.Finite(schema), keepNull: o.KeepNull}, nil
}

type parser struct {
	named map[string]*node
	err   error
}

func (p *parser) document(text string) *node {
	doc, err := jsondata.ParseDocument(text)
	if err != nil {
		p.err = err
	}
	return p.parse(doc, "")
}

// lookup returns a named type, which an import may define later.
func (p *parser) lookup(name, namespace string) *node {
	if namespace != "" && !strings.Contains(name, ".") {
		name = namespace + "." + name
	}
	name = strings.TrimPrefix(name, ".")
	if p.named[name] == nil {
		p.named[name] = &node{name: name}
	}
	return p.named[name]
}

func (p *parser) parse(doc any, namespace string) *node {
	switch doc := doc.(type) {
	case []any:
		n := &node{kind: unionType, name: "union"}
		for _, branch := range doc {
			n.branches = append(n.branches, p.parse(branch, namespace))
		}
		n.null = slices.IndexFunc(n.branches, func(b *node) bool { return b.name == "null" && b.kind == nullType })
		return n
	case jsondata.Object:
		return p.object(doc, namespace)
	}
	name, _ := doc.(string)
	if k := slices.Index(kindNames[:fixedType], name); k >= 0 {
		return &node{kind: kind(k), name: name}
	}
	if n := p.named[name]; n != nil && p.named[namespace+"."+name] == nil {
		return n
	}
	return p.lookup(name, namespace)
}

func (p *parser) object(doc jsondata.Object, namespace string) *node {
	k := slices.Index(kindNames[:unionType], doc.Text("type"))
	if doc.Text("type") == "error" {
		k = int(recordType)
	}
	if k < 0 {
		return p.parse(doc.Get("type"), namespace)
	}
	n := &node{name: kindNames[k]}
	switch kind(k) {
	case arrayType:
		n.elem = p.parse(doc.Get("items"), namespace)
	case mapType:
		n.elem = p.parse(doc.Get("values"), namespace)
	case recordType, enumType, fixedType:
		if doc.Has("namespace") {
			namespace = doc.Text("namespace")
		}
		n = p.lookup(doc.Text("name"), namespace)
		if n.doc != nil {
			return n
		}
		defer p.define(n)
	}
	n.kind, n.doc, n.logical = kind(k), doc, doc.Text("logicalType")
	return n
}

func (p *parser) define(n *node) {
	namespace, _ := values.SplitName(n.name)
	n.size = int(n.doc.Int("size"))
	for _, symbol := range jsondata.Get[[]any](n.doc, "symbols") {
		n.symbols = append(n.symbols, values.Literal(symbol))
	}
	for _, f := range jsondata.Get[[]any](n.doc, "fields") {
		if doc, _ := f.(jsondata.Object); n.kind == recordType {
			n.fields = append(n.fields, field{doc.Text("name"), p.parse(doc.Get("type"), namespace), doc})
		}
	}
}

// only returns the one branch of a union that is not null, if it has just one.
func (n *node) only() *node {
	switch {
	case len(n.branches) == 1:
		return n.branches[0]
	case len(n.branches) == 2 && n.null >= 0:
		return n.branches[1-n.null]
	}
	return nil
}

// holdsEntries reports whether an array stands for a map whose keys are not strings.
func (n *node) holdsEntries() bool {
	return len(n.elem.fields) == 2 && (n.elem.name == mapEntryName || n.elem.doc.Text("connect.internal.type") == "MapEntry")
}
