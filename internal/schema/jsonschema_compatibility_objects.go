// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"cmp"
	"maps"
)

func (c jsonComparison) objects(reader *jsonNode, w conjunction) problems {
	found := compareCounts("PROPERTIES", reader.propertyCount, w.count(func(n *jsonNode) countRange { return n.propertyCount }))
	declared, required := map[string]*jsonNode{}, map[string]bool{}
	maps.Copy(declared, reader.properties)
	for _, n := range w.nodes {
		maps.Copy(declared, n.properties)
		for _, name := range n.required {
			required[name] = true
		}
	}
	c.spend(len(declared) + len(required))
	for name := range sorted(declared) {
		found.add("/properties/"+name, c.property(reader, w, name))
	}
	for _, name := range reader.required {
		if !required[name] && !c.all(reader.properties[name]).some(func(n *jsonNode) bool { return n.hasDefault }) {
			found.add("/properties/"+name, problemf("REQUIRED_ATTRIBUTE_ADDED", "the reader requires the property without a default, and the writer may omit it"))
		}
	}
	for name, dependency := range sorted(reader.dependencies) {
		if c.propertyValues(w.nodes, name).kinds != 0 {
			given := c.extend(conjunction{w.nodes, kindObject}, w.collect(func(n *jsonNode) *jsonNode { return n.dependencies[name] })...)
			found.add("/dependencies/"+name, c.compare(dependency, given))
		}
	}
	names := c.extend(conjunction{kinds: kindString}, w.collect(func(n *jsonNode) *jsonNode { return n.propertyNames })...)
	found.add("/propertyNames", c.compare(reader.propertyNames, names))
	found.add("", c.undeclared(reader, w))
	return found
}

func (c jsonComparison) propertySchemas(n *jsonNode, name string) []*jsonNode {
	evaluates := func(part *jsonNode) bool { return c.appendPropertySchemas(nil, part, []byte(name)) != nil }
	if n.unevaluatedProperties != nil && !c.applied(n).some(evaluates) {
		return []*jsonNode{n.unevaluatedProperties}
	}
	return c.appendPropertySchemas(nil, n, []byte(name))
}

func (c jsonComparison) propertyValues(objects []*jsonNode, name string) conjunction {
	values := c.all()
	for _, n := range objects {
		values = c.extend(values, c.propertySchemas(n, name)...)
	}
	return values
}

func (c jsonComparison) property(reader *jsonNode, w conjunction, name string) (found problems) {
	read, written := c.propertySchemas(reader, name), c.propertyValues(w.nodes, name)
	for _, node := range read {
		found.add("", c.compare(node, written))
	}
	added := written.kinds == kindAny && !w.some(func(n *jsonNode) bool { return n.properties[name] != nil })
	removed := reader.properties[name] == nil && c.all(read...).kinds == 0
	switch {
	case found == nil, c.lenient && (added || removed):
		return nil
	case added:
		return problemf("PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
			`the writer lacks "additionalProperties": false, so its data may have this property with any value; compatibilityPolicy LENIENT allows the change`)
	case removed:
		return problemf("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
			`the reader allows no additional properties, and the writer has this one; compatibilityPolicy LENIENT allows the change`)
	}
	return found
}

// undeclared compares the properties whose names neither schema lists.
func (c jsonComparison) undeclared(reader *jsonNode, w conjunction) (found problems) {
	remaining := func(n *jsonNode) *jsonNode { return cmp.Or(n.additional, n.unevaluatedProperties) }
	additional, patterns := w.collect(remaining), w.patterns()
	for _, p := range reader.patternProperties {
		path := "/patternProperties/" + p.source
		if same := patterns[p.source]; same != nil {
			found.add(path, c.includes(p.node, same...))
			continue
		}
		found.add(path, c.includes(p.node, additional...))
		for _, overlapping := range sorted(patterns) {
			found.add(path, c.includes(p.node, overlapping...))
		}
	}
	covering := []*jsonNode{reader}
	if reader.additional == nil && reader.unevaluatedProperties != nil {
		covering = c.applied(reader).nodes
	}
	for _, n := range covering {
		for _, p := range n.patternProperties {
			delete(patterns, p.source)
		}
	}
	for source, written := range sorted(patterns) {
		found.add("/patternProperties/"+source, c.includes(remaining(reader), written...))
	}
	others := c.includes(remaining(reader), additional...)
	if others != nil && remaining(reader).kinds == 0 {
		others = problemf("ADDITIONAL_PROPERTIES_REMOVED", "only the writer allows additional properties")
	}
	found.add("/additionalProperties", others)
	return found
}

// patterns returns, for each pattern, the schemas of the undeclared properties that match it.
func (w conjunction) patterns() map[string][]*jsonNode {
	patterns := map[string][]*jsonNode{}
	var always []*jsonNode
	for _, n := range w.nodes {
		if n.patternProperties == nil && n.additional != nil {
			always = append(always, n.additional)
		}
		for _, p := range n.patternProperties {
			patterns[p.source] = append(patterns[p.source], p.node)
		}
	}
	for source := range patterns {
		patterns[source] = append(patterns[source], always...)
	}
	return patterns
}
