// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"cmp"
	"encoding/json"
	"iter"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// keywords reads one object of a JSON schema into a node.
type keywords struct {
	*jsonCompiler
	object map[string]any
	n      *jsonNode
}

// keyword returns a keyword's value, which must be of type T if it is present.
func keyword[T any](k keywords, name, expected string) (T, bool) {
	v, present := k.object[name]
	typed, ok := v.(T)
	if present && !ok {
		k.failf("%q must be %s, not %.100s", name, expected, encodeJSON(v))
	}
	return typed, ok
}

func (k keywords) since(draft int) bool { return k.n.resource.draft >= draft }

func (k keywords) read() {
	_, k.n.hasDefault = k.object["default"]
	ref, hasRef := keyword[string](k, "$ref", "a string")
	// Older drafts ignore the keywords beside $ref.
	onlyRef := hasRef && !k.since(2019)
	if !onlyRef {
		k.readIdentifiers()
	}
	k.schemaMap("definitions")
	k.schemaMap("$defs")
	if hasRef {
		k.links = append(k.links, func() { k.n.allOf = append(k.n.allOf, k.resolve(ref, k.n.resource)) })
	}
	if onlyRef {
		return
	}
	k.readType()
	k.readEnum()
	k.readScalars()
	k.readArray()
	k.readObject()
	k.readCombinators()
}

func (k keywords) readIdentifiers() {
	n := k.n
	id, _ := k.object["id"].(string)
	if k.since(6) {
		id, _ = keyword[string](k, "$id", "a string")
	}
	base, fragment := k.locate(n.resource.base, id)
	if base != n.resource.base {
		outer := n.resource
		n.resource = k.addResource(base, outer.draft, k.object)
		// An $id at the root gives one document a second address.
		if k.compile(outer.document, outer) == n {
			*outer = *n.resource
		}
	}
	anchor, _ := keyword[string](k, "$anchor", "a string")
	dynamic, _ := keyword[string](k, "$dynamicAnchor", "a string")
	for _, name := range []string{fragment, anchor, dynamic} {
		if name != "" && name[0] != '/' {
			n.resource.anchors[name] = n
		}
	}
	if k.object["$recursiveAnchor"] == true && k.compile(n.resource.document, n.resource) == n {
		dynamic = recursiveAnchor
	}
	if dynamic != "" {
		n.resource.dynamicAnchors[dynamic] = n
	}
}

func (k keywords) readType() {
	v, present := k.object["type"]
	if !present {
		return
	}
	if _, isList := v.([]any); !isList {
		v = []any{v}
	}
	k.n.kinds = 0
	for _, name := range k.names("type", v) {
		switch i := slices.Index(kindNames, name); {
		case i < 0:
			k.failf("%.100q is not a type of JSON Schema", name)
		case name == "number":
			k.n.kinds |= kindNumber
		default:
			k.n.kinds |= 1 << i
		}
	}
}

func (k keywords) readEnum() {
	if values, ok := keyword[[]any](k, "enum", "an array"); ok {
		k.n.enum = canonicalSet(values)
	}
	if value, ok := k.object["const"]; ok && k.since(6) {
		k.n.enum = intersectEnums(k.n.enum, canonicalSet([]any{value}))
	}
}

func canonicalSet(values []any) map[string]bool {
	set := map[string]bool{}
	for _, v := range values {
		if tokens, err := scanJSON(nil, []byte(encodeJSON(v))); err == nil {
			set[tokens.canonical()] = true
		}
	}
	return set
}

func intersectEnums(a, b map[string]bool) map[string]bool {
	if a == nil {
		return b
	}
	both := maps.Clone(a)
	maps.DeleteFunc(both, func(value string, _ bool) bool { return b != nil && !b[value] })
	return both
}

func (k keywords) readScalars() {
	n := k.n
	n.minimum, n.maximum = k.bound("minimum", "exclusiveMinimum", 1), k.bound("maximum", "exclusiveMaximum", -1)
	var present bool
	n.multipleOf, present = k.number("multipleOf")
	if present && n.multipleOf.sign <= 0 {
		k.failf(`"multipleOf" must be greater than 0`)
	}
	k.readRange("Length", &n.length)
	if source, ok := keyword[string](k, "pattern", "a string"); ok {
		n.pattern = k.pattern(source)
	}
}

func (k keywords) readArray() {
	n := k.n
	k.readRange("Items", &n.itemCount)
	n.uniqueItems, _ = keyword[bool](k, "uniqueItems", "a boolean")
	if _, isTuple := k.object["items"].([]any); isTuple && !k.since(2020) {
		n.prefixItems, n.items = k.schemaList("items"), k.subschema("additionalItems")
	} else {
		n.items = k.subschema("items")
	}
	if k.since(6) {
		n.contains = k.subschema("contains")
	}
	if k.since(2019) {
		k.readRange("Contains", &n.containsCount)
		n.unevaluatedItems = k.subschema("unevaluatedItems")
	}
	if k.since(2020) {
		n.prefixItems = k.schemaList("prefixItems")
	}
}

func (k keywords) readObject() {
	n := k.n
	k.readRange("Properties", &n.propertyCount)
	n.properties, n.additional = k.schemaMap("properties"), k.subschema("additionalProperties")
	if list, ok := keyword[[]any](k, "required", "an array"); ok {
		n.required = k.names("required", list)
	}
	for source, node := range sorted(k.schemaMap("patternProperties")) {
		n.patternProperties = append(n.patternProperties, patternProperty{k.pattern(source), node})
	}
	k.readDependencies("dependencies")
	if k.since(6) {
		n.propertyNames = k.subschema("propertyNames")
	}
	if k.since(2019) {
		k.readDependencies("dependentRequired")
		k.readDependencies("dependentSchemas")
		n.unevaluatedProperties = k.subschema("unevaluatedProperties")
	}
}

func (k keywords) readDependencies(name string) {
	object, _ := keyword[map[string]any](k, name, "an object")
	for property, v := range sorted(object) {
		if k.n.dependencies == nil {
			k.n.dependencies = map[string]*jsonNode{}
		}
		node := cmp.Or(k.n.dependencies[property], newJSONNode(kindObject))
		if _, isList := v.([]any); isList {
			node.required = append(node.required, k.names(name, v)...)
		} else {
			node.allOf = append(node.allOf, k.compile(v, k.n.resource))
		}
		k.n.dependencies[property] = node
	}
}

func (k keywords) readCombinators() {
	n := k.n
	n.allOf = k.schemaList("allOf")
	n.anyOf = k.schemaList("anyOf")
	n.oneOf = k.schemaList("oneOf")
	n.not = k.subschema("not")
	if k.since(7) {
		n.condition = k.subschema("if")
		n.then = k.subschema("then")
		n.otherwise = k.subschema("else")
	}
	name := "$recursiveRef"
	if k.since(2020) {
		name = "$dynamicRef"
	}
	if ref, ok := keyword[string](k, name, "a string"); ok && k.since(2019) {
		k.links = append(k.links, func() { k.linkDynamic(ref) })
	}
}

func (k keywords) linkDynamic(ref string) {
	target := k.resolve(ref, k.n.resource)
	_, anchor, _ := strings.Cut(ref, "#")
	anchor = cmp.Or(anchor, recursiveAnchor)
	if target != nil && target.resource != nil && target.resource.dynamicAnchors[anchor] == target {
		k.n.dynamicRef, k.n.dynamicAnchor = target, anchor
	} else {
		k.n.allOf = append(k.n.allOf, target)
	}
}

func (k keywords) names(name string, v any) []string {
	names := listOf[string](v)
	if all, _ := v.([]any); len(names) != len(all) {
		k.failf("%q must consist of strings", name)
	}
	return names
}

func (k keywords) number(name string) (decimal, bool) {
	text, ok := keyword[json.Number](k, name, "a number")
	return parseDecimal([]byte(text)), ok
}

func (k keywords) bound(inclusive, exclusive string, direction int) (b bound) {
	// In draft 4 the exclusive keyword is a flag of the inclusive one.
	flag, isFlag := k.object[exclusive].(bool)
	if limit, ok := k.number(inclusive); ok {
		b = bound{limit, direction, flag}
	}
	if isFlag {
		return b
	}
	if limit, ok := k.number(exclusive); ok {
		b = b.tighter(bound{limit, direction, true})
	}
	return b
}

func (k keywords) readRange(suffix string, r *countRange) {
	k.readCount("min"+suffix, &r.least)
	k.readCount("max"+suffix, &r.most)
}

func (k keywords) readCount(name string, count *int) {
	d, present := k.number(name)
	if d.sign < 0 || d.exponent < 0 {
		k.failf("%q must be a non-negative integer", name)
		return
	}
	if present {
		f, _ := strconv.ParseFloat(d.String(), 64) // A number that is too large becomes infinite.
		*count = int(min(f, math.MaxInt32))
	}
}

func (k keywords) pattern(source string) *pattern {
	p, err := k.patterns.compile(source)
	if err != nil {
		k.failf("pattern %.200q: %w", source, err)
	}
	return p
}

func (k keywords) subschema(name string) *jsonNode {
	if v, ok := k.object[name]; ok {
		return k.compile(v, k.n.resource)
	}
	return nil
}

func (k keywords) schemaList(name string) (nodes []*jsonNode) {
	list, ok := keyword[[]any](k, name, "an array")
	if ok && len(list) == 0 && name != "items" {
		k.failf("%q must not be empty", name)
	}
	for _, v := range list {
		nodes = append(nodes, k.compile(v, k.n.resource))
	}
	return nodes
}

func (k keywords) schemaMap(name string) map[string]*jsonNode {
	object, ok := keyword[map[string]any](k, name, "an object")
	if !ok {
		return nil
	}
	nodes := make(map[string]*jsonNode, len(object))
	for key, v := range sorted(object) {
		nodes[key] = k.compile(v, k.n.resource)
	}
	return nodes
}

// sorted iterates over a map in the order of its keys.
func sorted[V any](m map[string]V) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		for _, key := range slices.Sorted(maps.Keys(m)) {
			if !yield(key, m[key]) {
				return
			}
		}
	}
}
