// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/avro"
)

// avroType is a node of an Avro schema with its names resolved; recursive types are cycles.
type avroType struct {
	kind       string // "int", "record", "union", …
	name       string // the full name, or the kind of an unnamed type
	aliases    []string
	fields     []avroField
	element    *avroType // of an array or map
	branches   []*avroType
	symbols    []string
	hasDefault bool // of an enum
	size       int
	decimal    bool
	scale      int
}

type avroField struct {
	name       string
	aliases    []string
	typ        *avroType
	hasDefault bool
}

type avroCodec struct {
	root     *avroType
	compiled *avro.Schema
	defect   error
}

// Avro returns the compiled schema, or nil for another format.
func (s *Schema) Avro() *avro.Schema {
	if c, ok := s.codec.(*avroCodec); ok {
		return c.compiled
	}
	return nil
}

// Defect returns the error of an Avro schema with an invalid name or default.
// Other registries accept those, so Parse does too, to keep their data readable.
func (s *Schema) Defect() error {
	if c, ok := s.codec.(*avroCodec); ok {
		return c.defect
	}
	return nil
}

func parseAvro(text string, imports []imported) (*avroCodec, error) {
	c, names := &avroCodec{}, avroNames{}
	var cache avro.SchemaCache
	for _, part := range append(slices.Clip(imports), imported{text: text}) {
		document, err := decodeJSON(part.text)
		if err != nil {
			return nil, err
		}
		if c.root, err = names.build(document, ""); err != nil {
			return nil, err
		}
		c.compiled, c.defect = cache.Parse(encodeJSON(document))
		if c.defect == nil {
			continue
		}
		removeDefaults(document)
		if c.compiled, err = cache.Parse(encodeJSON(document), avro.WithLaxNames(nil)); err != nil {
			return nil, c.defect
		}
	}
	return c, nil
}

func removeDefaults(v any) {
	object, _ := v.(map[string]any)
	delete(object, "default")
	for _, child := range object {
		removeDefaults(child)
	}
	for _, child := range listOf[any](v) {
		removeDefaults(child)
	}
}

// removeStrayName removes the name of a type that cannot have one. Java ignores it; the library would refuse it.
func removeStrayName(object map[string]any) {
	if kind, _ := object["type"].(string); kind == "array" || kind == "map" || isAvroPrimitive(kind) {
		delete(object, "name")
		delete(object, "namespace")
	}
}

func isAvroPrimitive(name string) bool {
	return slices.Contains([]string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}, name)
}

func qualify(namespace, name string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}

// avroName returns the full name of a definition, and the namespace inside it.
func avroName(object map[string]any, enclosing string) (name, namespace string) {
	if own, ok := object["namespace"].(string); ok {
		enclosing = own
	}
	name, _ = object["name"].(string)
	name = qualify(enclosing, name)
	return name, name[:max(strings.LastIndex(name, "."), 0)]
}

// avroNames holds the types that are defined so far.
type avroNames map[string]*avroType

func (names avroNames) build(v any, namespace string) (*avroType, error) {
	switch v := v.(type) {
	case string:
		if isAvroPrimitive(v) {
			return &avroType{kind: v, name: v}, nil
		}
		if t := cmp.Or(names[qualify(namespace, v)], names[v]); t != nil {
			return t, nil
		}
		return nil, fmt.Errorf("type %.200q is not defined", v)
	case []any:
		union := &avroType{kind: "union", name: "union"}
		for _, branch := range v {
			t, err := names.build(branch, namespace)
			if err != nil {
				return nil, err
			}
			union.branches = append(union.branches, t)
		}
		return union, nil
	case map[string]any:
		return names.buildObject(v, namespace)
	}
	return nil, errors.New("a type is missing: expected a name, an object or an array")
}

func (names avroNames) buildObject(object map[string]any, namespace string) (t *avroType, err error) {
	kind, _ := object["type"].(string)
	t = &avroType{kind: kind, name: kind, size: integerOf(object["size"]), scale: integerOf(object["scale"]), decimal: object["logicalType"] == "decimal"}
	removeStrayName(object)
	switch kind {
	case "bytes":
	case "array":
		t.element, err = names.build(object["items"], namespace)
	case "map":
		t.element, err = names.build(object["values"], namespace)
	case "record", "error", "enum", "fixed":
		t.name, namespace = avroName(object, namespace)
		names[t.name] = t
		for _, alias := range listOf[string](object["aliases"]) {
			t.aliases = append(t.aliases, qualify(namespace, alias))
		}
		t.symbols, t.hasDefault = listOf[string](object["symbols"]), object["default"] != nil
		if kind == "record" || kind == "error" {
			t.kind = "record"
			t.fields, err = names.buildFields(object["fields"], namespace)
		}
	default:
		return names.build(object["type"], namespace)
	}
	return t, err
}

func (names avroNames) buildFields(list any, namespace string) (fields []avroField, err error) {
	for _, object := range listOf[map[string]any](list) {
		f := avroField{aliases: listOf[string](object["aliases"])}
		f.name, _ = object["name"].(string)
		_, f.hasDefault = object["default"]
		if f.typ, err = names.build(object["type"], namespace); err != nil {
			return nil, inside(f.name, err)
		}
		fields = append(fields, f)
	}
	return fields, nil
}

func (c *avroCodec) name([]int) string { return c.root.name }

func (c *avroCodec) validate(payload []byte, _ []int) error {
	var r avroReader
	return r.read(c.root, payload)
}

func (c *avroCodec) toJSON(payload []byte, _ []int, style Style, limit int) ([]byte, error) {
	r := avroReader{out: make([]byte, 0, 2*len(payload)+64), style: style, limit: limit}
	if err := r.read(c.root, payload); err != nil {
		return nil, err
	}
	return r.out, nil
}

func (c *avroCodec) fromJSON(text []byte, _ []int) ([]byte, error) {
	var v any
	if err := c.compiled.DecodeJSON(text, &v, avro.TaggedUnions()); err != nil {
		return nil, err
	}
	return c.compiled.AppendEncode([]byte{}, v)
}
