// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"slices"
	"strings"
)

// InlinedMatcher returns a test for whether a stored Avro schema with references is s, once the referenced types are
// written out. Java's serializer sends that form, because a generated class knows nothing of references.
func (s *Schema) InlinedMatcher() func(stored *Schema) bool {
	wanted := s.digest(textForm{inlined: true})
	return func(stored *Schema) bool {
		return stored.Format == Avro && stored.digest(textForm{inlined: true}) == wanted
	}
}

// inlinedAvro returns the comparable text of a schema, with each named type defined where it is first used.
func (s *Schema) inlinedAvro() string {
	definitions := avroDefinitions{byName: map[string]map[string]any{}, written: map[string]bool{}}
	var root any
	for _, part := range append(slices.Clip(s.imports), imported{text: s.Text}) {
		root = definitions.extract(comparableAvro(part.text))
	}
	return encodeJSON(definitions.inline(root))
}

// avroDefinitions holds named types by their full names. In a definition, other named types are only names.
type avroDefinitions struct {
	byName  map[string]map[string]any
	written map[string]bool // set when inline returns the definition
}

// extract replaces all definitions in a type by their names, in place.
func (d avroDefinitions) extract(v any) any {
	replaceInnerTypes(v, d.extract)
	object, _ := v.(map[string]any)
	name, named := object["name"].(string)
	if !named {
		return v
	}
	d.byName[name] = object
	return name
}

// inline replaces the first use of each name by its definition, in place.
func (d avroDefinitions) inline(v any) any {
	if name, isName := v.(string); isName {
		// A name has been qualified with the enclosing namespace, but can also mean a type without a namespace.
		if d.byName[name] == nil {
			name = name[strings.LastIndex(name, ".")+1:]
		}
		if d.byName[name] == nil || d.written[name] {
			return name
		}
		d.written[name] = true
		v = d.byName[name]
	}
	replaceInnerTypes(v, d.inline)
	return v
}

// replaceInnerTypes replaces the types of a union's branches, a collection's elements or a record's fields, in their order.
func replaceInnerTypes(v any, replace func(any) any) {
	branches, _ := v.([]any)
	for i := range branches {
		branches[i] = replace(branches[i])
	}

	object, _ := v.(map[string]any)
	for _, name := range []string{"items", "values"} {
		if element, ok := object[name]; ok {
			object[name] = replace(element)
		}
	}
	for _, field := range listOf[map[string]any](object["fields"]) {
		field["type"] = replace(field["type"])
	}
}
