// SPDX-License-Identifier: Apache-2.0

package convert

import "gregor/connect"

// cycles gives the same number to structs that contain each other. A struct is identified by its
// first field, because all uses of one type share their fields.
type cycles map[*connect.Field]int

func (c cycles) connects(a, b *connect.Schema) bool { return c[&a.Fields[0]] == c[&b.Fields[0]] }

// findCycles finds the strongly connected components with Tarjan's algorithm.
func findCycles(root *connect.Schema) cycles {
	found, order := cycles{}, map[*connect.Field]int{}
	var open []*connect.Field

	// visit lowers earliest to the first open struct that s contains.
	var visit func(s *connect.Schema, earliest *int)
	visit = func(s *connect.Schema, earliest *int) {
		if s == nil || len(s.Fields) == 0 || found[&s.Fields[0]] != 0 {
			return
		}
		id := &s.Fields[0]
		if order[id] != 0 {
			*earliest = min(*earliest, order[id])
			return
		}

		reached, start := len(order)+1, len(open)
		order[id], open = reached, append(open, id)
		for _, f := range s.Fields {
			for _, inner := range structsOf(f.Schema) {
				visit(inner, &reached)
			}
		}
		if reached == order[id] {
			for _, member := range open[start:] {
				found[member] = reached
			}
			open = open[:start]
		}
		*earliest = min(*earliest, reached)
	}

	for _, s := range structsOf(root) {
		visit(s, new(int))
	}
	return found
}

// structsOf returns s if it is a struct, or the structs in its arrays and maps. A part that is missing,
// or a map's key that is itself a collection, is returned as nil.
func structsOf(s *connect.Schema) []*connect.Schema {
	switch {
	case s == nil || s.Kind == connect.KindStruct:
		return []*connect.Schema{s}
	case s.Kind == connect.KindArray:
		return structsOf(s.Elem)
	case s.Kind == connect.KindMap && s.Key != nil && s.Key.Elem != nil:
		return []*connect.Schema{nil}
	case s.Kind == connect.KindMap:
		return append(structsOf(s.Elem), structsOf(s.Key)...)
	}
	return nil
}
