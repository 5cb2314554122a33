// SPDX-License-Identifier: Apache-2.0

package acl

import (
	"fmt"
	"slices"
)

// maxMergedEntries bounds the entries of all merged tables, which take some 200 bytes each.
const maxMergedEntries = 200_000

// mergedTable has the entries of its parts.
type mergedTable struct {
	table
	parts []*table
	size  int
}

// keepMerged takes over the merged tables of former rules whose parts have not changed, while r is not in use yet.
func (r *Rules) keepMerged(former *Rules) {
	replaced := func(part *table) bool {
		first := part.entries[0]
		return r.tablesOf(first.Principal)[first.Host] != part
	}
	former.mu.RLock()
	defer former.mu.RUnlock()
	for key, m := range former.merged {
		if !slices.ContainsFunc(m.parts, replaced) {
			r.merged[key] = m
			r.mergedEntries += m.size
		}
	}
}

// merge returns one table in place of many, so that the time of a decision does not grow with a client's
// groups and roles. Clients with the same ones share it. Beyond maxMergedEntries the tables stay separate.
func (r *Rules) merge(tables []*table) []*table {
	if len(tables) <= 2 {
		return tables
	}
	var ids []int
	size := 0
	for _, t := range tables {
		ids, size = append(ids, t.id), size+len(t.entries)
	}
	slices.Sort(ids)
	key := fmt.Sprint(ids)
	r.mu.Lock()
	all := r.merged[key]
	if all == nil && r.mergedEntries+size <= maxMergedEntries {
		all = &mergedTable{parts: tables, size: size}
		r.merged[key], r.mergedEntries = all, r.mergedEntries+size
	}
	r.mu.Unlock()
	if all == nil {
		return tables
	}
	all.once.Do(func() {
		all.entries = make([]Entry, 0, size)
		for _, t := range tables {
			all.entries = append(all.entries, t.entries...)
		}
		all.compile()
	})
	return []*table{&all.table}
}
