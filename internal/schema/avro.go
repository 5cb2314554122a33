// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"slices"
	"strings"

	library "github.com/twmb/avro"

	"gregor/internal/schema/avro"
)

// avroCodec has a schema in two forms. The tree serves the payloads, and the library checks the schema.
type avroCodec struct {
	root     *avro.Type
	compiled *library.Schema
	defect   error
}

// Avro returns the tree of an Avro schema, or nil for another format.
func (s *Schema) Avro() *avro.Type {
	if c, ok := s.codec.(*avroCodec); ok {
		return c.root
	}
	return nil
}

// ResolvedAvro returns the text of an Avro schema with the types that it references defined in place.
// It is "" for another format.
func (s *Schema) ResolvedAvro() string {
	if c, ok := s.codec.(*avroCodec); ok {
		return c.compiled.String()
	}
	return ""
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
	c, names := &avroCodec{}, avro.Names{}
	var cache library.SchemaCache
	for _, part := range append(slices.Clip(imports), imported{text: text}) {
		document, err := decodeJSON(part.text)
		if err != nil {
			return nil, err
		}
		if c.root, err = names.Define(document); err != nil {
			return nil, err
		}
		removeIgnored(document)
		c.compiled, c.defect = cache.Parse(encodeJSON(document))
		if c.defect == nil {
			continue
		}
		c.compiled, err = cache.Parse(encodeJSON(withoutDefaults(document)), library.WithLaxNames(nil))
		if err != nil {
			return nil, c.defect
		}
	}
	return c, nil
}

// withoutDefaults makes a copy, because the tree shares the document and needs the defaults.
func withoutDefaults(v any) any {
	switch v := v.(type) {
	case map[string]any:
		object := make(map[string]any, len(v))
		for name, child := range v {
			if name != "default" {
				object[name] = withoutDefaults(child)
			}
		}
		return object
	case []any:
		list := make([]any, len(v))
		for i, child := range v {
			list[i] = withoutDefaults(child)
		}
		return list
	}
	return v
}

// removeIgnored removes what Java ignores and the library would refuse, from a type and all types in it.
func removeIgnored(v any) {
	for _, branch := range listOf[any](v) {
		removeIgnored(branch)
	}
	object, ok := v.(map[string]any)
	if !ok {
		return
	}
	removeStrayName(object)
	removeInvalidDecimal(object)
	switch object["type"] {
	case "array":
		removeIgnored(object["items"])
	case "map":
		removeIgnored(object["values"])
	case "record", "error":
		for _, field := range listOf[map[string]any](object["fields"]) {
			relaxField(field)
			removeIgnored(field["type"])
		}
	default:
		removeIgnored(object["type"])
	}
}

// relaxField allows what Java allows in a field: an order in capitals, and an alias that is repeated.
func relaxField(field map[string]any) {
	removeInvalidDecimal(field)
	if order, ok := field["order"].(string); ok {
		field["order"] = strings.ToLower(order)
	}
	if aliases := listOf[string](field["aliases"]); len(aliases) > 1 {
		slices.Sort(aliases)
		if distinct := slices.Compact(aliases); len(distinct) < len(aliases) {
			field["aliases"] = distinct
		}
	}
}

func removeInvalidDecimal(object avro.Object) {
	if object.Text("logicalType") == "decimal" && !object.IsValidDecimal() {
		delete(object, "logicalType")
	}
}

// removeStrayName removes the name of a type that cannot have one. Java ignores it; the library would refuse it.
func removeStrayName(object map[string]any) {
	if kind, _ := object["type"].(string); kind == "array" || kind == "map" || avro.IsPrimitive(kind) {
		delete(object, "name")
		delete(object, "namespace")
	}
}

func (c *avroCodec) name([]int) string { return c.root.Name }

func (c *avroCodec) validate(payload []byte, _ []int) error {
	if c.root.Kind == avro.Bytes {
		return nil // Every payload is a value.
	}

	var r avroReader
	return r.read(c.root, payload)
}

func (c *avroCodec) toJSON(payload []byte, _ []int, style Style, limit int) (Document, error) {
	if c.root.Kind == avro.Bytes {
		payload = avro.WithLength(payload)
	}

	r := avroReader{out: make([]byte, 0, 2*len(payload)+64), style: style, limit: limit}
	if style == Exact || style == hinted {
		r.trial = &branchTrial{encoder: avroEncoder{budget: budget{steps: stepsForDefaults + stepsFor(payload)}}}
	}

	if err := r.read(c.root, payload); err != nil {
		return Document{}, err
	}
	return Document{JSON: r.out, Hints: Hints{Branches: r.branches}}, nil
}

func (c *avroCodec) fromJSON(d Document, _ []int) ([]byte, []int, error) {
	payload, err := encodeAvro(c.root, d.JSON, typedJSON, d.Branches)
	return payload, nil, err
}
