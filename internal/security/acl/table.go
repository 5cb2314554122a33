// SPDX-License-Identifier: Apache-2.0

package acl

import (
	"maps"
	"slices"
	"strings"
	"sync"
)

// table answers for the entries of one principal and one host.
type table struct {
	id       int // unique in its Rules
	entries  []Entry
	bindings []Entry // those of the entries that give or withhold a role
	once     sync.Once
	types    [User + 1]names
}

func newTable(id int, entries []Entry) *table {
	t := &table{id: id, entries: entries}
	for _, e := range entries {
		if e.IsBinding() {
			t.bindings = append(t.bindings, e)
		}
	}
	return t
}

// names are the entries of one type of resource, by name.
type names struct {
	all     masks // of the name *
	literal map[string]masks
	// prefixed has the masks of all prefixes that a text begins with, for each prefix and for the
	// texts that the search for it passes: a binary search by length.
	prefixed map[string]masks
	lengths  []int // of the prefixes, ascending
}

// compile runs at the first question, because most changes come before anybody asks again.
func (t *table) compile() {
	var prefixes [User + 1]map[string]masks
	add := func(to *map[string]masks, e Entry) {
		if *to == nil {
			*to = map[string]masks{}
		}
		(*to)[e.Name] = (*to)[e.Name].or(e.masks())
	}
	for _, e := range t.entries {
		if e.Resource < Topic || e.Resource > User {
			continue
		}
		switch n := &t.types[e.Resource]; {
		case e.Pattern == Prefixed:
			add(&prefixes[e.Resource], e)
		case e.Pattern == Literal && e.Name == anything:
			n.all = n.all.or(e.masks())
		case e.Pattern == Literal:
			add(&n.literal, e)
		}
	}
	for i, p := range prefixes {
		if p != nil {
			t.types[i].index(p)
		}
	}
}

// index makes the prefixes ready for search.
func (n *names) index(own map[string]masks) {
	sorted := slices.Sorted(maps.Keys(own))
	for _, p := range sorted {
		n.lengths = append(n.lengths, len(p))
	}
	slices.Sort(n.lengths)
	n.lengths = slices.Compact(n.lengths)
	n.prefixed = make(map[string]masks, 2*len(own))
	var chain []string // the prefixes that the current one begins with, and itself
	for _, p := range sorted {
		for len(chain) > 0 && !strings.HasPrefix(p, chain[len(chain)-1]) {
			chain = chain[:len(chain)-1]
		}
		all := own[p]
		if len(chain) > 0 {
			all = all.or(n.prefixed[chain[len(chain)-1]])
		}
		n.prefixed[p] = all
		chain = append(chain, p)
		// The search for p must be led to greater lengths on its way.
		for low, high := 0, len(n.lengths); low < high; {
			mid := (low + high) / 2
			length := n.lengths[mid]
			if length >= len(p) {
				high = mid
				continue
			}
			low = mid + 1
			if _, ok := n.prefixed[p[:length]]; ok {
				continue
			}
			var shorter masks
			for _, c := range slices.Backward(chain) {
				if len(c) <= length {
					shorter = n.prefixed[c]
					break
				}
			}
			n.prefixed[p[:length]] = shorter
		}
	}
}

// of returns the masks of all entries that are about the name.
func (n *names) of(name string) masks {
	m := n.all
	if n.literal != nil {
		m = m.or(n.literal[name])
	}
	var longest masks
	for low, high := 0, len(n.lengths); low < high; {
		mid := int(uint(low+high) >> 1)
		if length := n.lengths[mid]; length <= len(name) {
			if found, ok := n.prefixed[name[:length]]; ok {
				longest, low = found, mid+1
				continue
			}
		}
		high = mid
	}
	return m.or(longest)
}
