// SPDX-License-Identifier: Apache-2.0

package acl

import (
	"slices"

	"gregor/internal/base/hashtrie"
)

// resources counts the entries about each pattern of resources, to find resources without any. A copy
// can be changed without changing the original.
type resources struct {
	entries hashtrie.Map[resourcePattern, int]
	// prefixes counts the entries with a prefix, by its length. lengths are its keys in ascending order.
	prefixes hashtrie.Map[int, int]
	lengths  []int
}

type resourcePattern struct {
	resource ResourceType
	pattern  PatternType
	name     string
}

// count adds n to the number of entries with the pattern of e.
func (r *resources) count(e Entry, n int) {
	r.entries = addCount(r.entries, resourcePattern{e.Resource, e.Pattern, e.Name}, n)
	if e.Pattern != Prefixed {
		return
	}
	r.prefixes = addCount(r.prefixes, len(e.Name), n)
	if hashtrie.Len(r.prefixes) == len(r.lengths) {
		return
	}
	r.lengths = nil
	for length := range hashtrie.All(r.prefixes) {
		r.lengths = append(r.lengths, length)
	}
	slices.Sort(r.lengths)
}

func addCount[K comparable](counts hashtrie.Map[K, int], key K, n int) hashtrie.Map[K, int] {
	before, _ := hashtrie.Get(counts, key)
	if before+n <= 0 {
		return hashtrie.Without(counts, key)
	}
	return hashtrie.With(counts, key, before+n)
}

// mention reports whether any entry is about a resource, whoever it names.
func (r *resources) mention(t ResourceType, name string) bool {
	has := func(pattern PatternType, name string) bool {
		_, ok := hashtrie.Get(r.entries, resourcePattern{t, pattern, name})
		return ok
	}
	if has(Literal, name) || has(Literal, anything) {
		return true
	}
	for _, length := range r.lengths {
		if length > len(name) {
			return false
		}
		if has(Prefixed, name[:length]) {
			return true
		}
	}
	return false
}
