// SPDX-License-Identifier: Apache-2.0

package acl

import (
	"cmp"
	"maps"
	"slices"

	"gregor/internal/base/hashtrie"
)

// With returns the rules after a change. The added entries must be new, and the removed ones must
// exist. The tables of other principals and hosts are shared, so the cost does not grow with them.
func (r *Rules) With(added, removed []Entry) *Rules {
	next := &Rules{
		options: r.options, byPrincipal: r.byPrincipal, resources: r.resources, lastTable: r.lastTable,
		rights: map[clientKey]*Rights{}, merged: map[string]*mergedTable{},
	}
	changes := changes{}
	for _, e := range added {
		c := changes.of(e)
		c.added = append(c.added, e)
		next.resources.count(e, +1)
	}
	for _, e := range removed {
		c := changes.of(e)
		c.removed = append(c.removed, e)
		next.resources.count(e, -1)
	}
	for principal, byHost := range changes {
		next.changeTables(principal, byHost)
	}
	next.keepMerged(r)
	return next
}

// change is that of the entries of one principal and one host.
type change struct{ added, removed []Entry }

// changes are by principal and host.
type changes map[string]map[string]*change

func (c changes) of(e Entry) *change {
	if c[e.Principal] == nil {
		c[e.Principal] = map[string]*change{}
	}
	if c[e.Principal][e.Host] == nil {
		c[e.Principal][e.Host] = &change{}
	}
	return c[e.Principal][e.Host]
}

// changeTables replaces tables of a principal, while r is not in use yet.
func (r *Rules) changeTables(principal string, byHost map[string]*change) {
	tables := map[string]*table{}
	maps.Copy(tables, r.tablesOf(principal))
	for host, c := range byHost {
		entries := c.appliedTo(tables[host])
		if len(entries) == 0 {
			delete(tables, host)
			continue
		}
		r.lastTable++
		tables[host] = newTable(r.lastTable, entries)
	}
	if len(tables) == 0 {
		r.byPrincipal = hashtrie.Without(r.byPrincipal, principal)
		return
	}
	r.byPrincipal = hashtrie.With(r.byPrincipal, principal, tables)
}

// appliedTo returns the entries of a table, which may be nil, after the change. They are sorted, so that
// Why names the same entry on every node, whatever changes it has seen.
func (c *change) appliedTo(old *table) []Entry {
	entries := c.added
	if old != nil {
		entries = slices.Concat(old.entries, c.added)
	}
	slices.SortFunc(c.removed, compareInTable)
	entries = slices.DeleteFunc(entries, func(e Entry) bool {
		_, removed := slices.BinarySearchFunc(c.removed, e, compareInTable)
		return removed
	})
	slices.SortFunc(entries, compareInTable)
	return entries
}

// compareInTable orders entries of one principal and one host.
func compareInTable(a, b Entry) int {
	return cmp.Or(cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Pattern, b.Pattern), cmp.Compare(a.Name, b.Name),
		cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.Permission, b.Permission))
}
