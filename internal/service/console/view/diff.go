// SPDX-License-Identifier: Apache-2.0

package view

import (
	"reflect"
	"strconv"
)

// Patch changes a Tree. As a Tree itself it is a list with the new value, a map from keys or indexes to the
// patches of the parts that differ, or nil.
type Patch struct{ tree any }

// Empty tells whether the patch changes nothing.
func (p Patch) Empty() bool { return p.tree == nil }

// Shown is what a page has received of a value. The zero value has received nothing. It uses two trees in
// turns, because their garbage would make the broker collect more often.
type Shown struct {
	converter   converter
	tree, spare any
}

// Update returns the patch to the next value, which is valid until the next call.
func (s *Shown) Update(v any) Patch {
	first := s.converter == nil
	if first {
		s.converter = converter{}
	}
	s.tree, s.spare = s.converter.convert(reflect.ValueOf(v), s.spare), s.tree
	if first {
		return Patch{[]any{s.tree}}
	}
	return Patch{diff(s.spare, s.tree)}
}

func diff(old, next any) any {
	var parts map[string]any
	patchable := false
	switch n := next.(type) {
	case map[string]any:
		if o, ok := old.(map[string]any); ok && len(o) == len(n) {
			parts, patchable = diffObjects(o, n)
		}
	case []any:
		if o, ok := old.([]any); ok && len(o) == len(n) {
			parts, patchable = diffLists(o, n)
		}
	default:
		patchable = old == next
	}
	switch {
	case !patchable:
		return []any{next}
	case parts == nil:
		return nil
	}
	return parts
}

func withPart(parts map[string]any, key string, patch any) map[string]any {
	if parts == nil {
		parts = map[string]any{}
	}
	parts[key] = patch
	return parts
}

func diffObjects(old, next map[string]any) (parts map[string]any, sameKeys bool) {
	for key, value := range next {
		was, had := old[key]
		if !had {
			return nil, false
		}
		if patch := diff(was, value); patch != nil {
			parts = withPart(parts, key, patch)
		}
	}
	return parts, true
}

// diffLists returns false if the indexes would cost more than they save.
func diffLists(old, next []any) (parts map[string]any, shorter bool) {
	replaced := 0
	for i := range next {
		patch := diff(old[i], next[i])
		if patch != nil {
			parts = withPart(parts, strconv.Itoa(i), patch)
		}
		if _, is := patch.([]any); is {
			replaced++
		}
	}
	return parts, replaced <= len(next)/2
}
