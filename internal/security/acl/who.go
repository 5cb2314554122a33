// SPDX-License-Identifier: Apache-2.0

package acl

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/base/hashtrie"
)

// Holder is a principal with what it may do with a resource.
type Holder struct {
	Principal  string      // Everybody stands for those who are not listed
	Host       string      // * stands for those that are not listed for the principal
	Operations []Operation // none: the holder is an exception to a more general one
	Through    []string    // roles, Everybody and settings by which operations are allowed
}

// Who returns who may do which operations with a resource, sorted; if only is not All, just that one.
// A user is taken to be in no group, and a group stands for members that no entry names.
func (r *Rules) Who(t ResourceType, name string, only Operation) (holders []Holder) {
	principals, hosts := map[string]bool{Everybody: true}, map[string]bool{}
	for _, p := range r.options.SuperUsers {
		principals[p] = true
	}
	for p, tables := range hashtrie.All(r.byPrincipal) {
		for host, table := range tables {
			covers := func(e Entry) bool { return e.Resource == t && e.covers(name) }
			if len(table.bindings) > 0 || slices.ContainsFunc(table.entries, covers) {
				principals[p], hosts[host] = true, true
			}
		}
	}
	delete(hosts, anything)
	sortedHosts := slices.Sorted(maps.Keys(hosts))
	// rows returns a holder for all hosts, and one for each host that differs from a range around it.
	rows := func(p string) []Holder {
		out := []Holder{r.Of(p, anything).holder(t, name, only)}
		var same []Holder
		for _, host := range sortedHosts {
			if h := r.Of(p, host).holder(t, name, only); slices.Equal(h.Operations, out[0].Operations) {
				same = append(same, h)
			} else {
				out = append(out, h)
			}
		}
		ranges := out[1:]
		for _, h := range same {
			if slices.ContainsFunc(ranges, func(around Holder) bool { return isFrom(around.Host, h.Host) }) {
				out = append(out, h)
			}
		}
		return out
	}
	general := rows(Everybody)
	public := len(general) > 1 || len(general[0].Operations) > 0
	for _, p := range slices.Sorted(maps.Keys(principals)) {
		if strings.HasPrefix(p, RolePrefix) {
			continue
		}
		own := rows(p)
		if p != Everybody && slices.EqualFunc(own, general, sameRights) {
			continue
		}
		if len(own[0].Operations) == 0 && (!public || p == Everybody) {
			own = own[1:]
		}
		holders = append(holders, own...)
	}
	return holders
}

func sameRights(a, b Holder) bool {
	return a.Host == b.Host && slices.Equal(a.Operations, b.Operations)
}

func (r *Rights) holder(t ResourceType, name string, only Operation) Holder {
	h := Holder{Principal: r.who.Principal, Host: r.who.Host}
	allowed := r.Operations(t, name)
	for op := Read; op <= TwoPhaseCommit; op++ {
		if allowed&(1<<op) == 0 || (only != All && op != only) {
			continue
		}
		h.Operations = append(h.Operations, op)
		switch why := r.Why(t, op, name); {
		case why.SuperUser:
			h.Through = append(h.Through, "super.users")
		case why.Entry == nil:
			h.Through = append(h.Through, "allow.everyone.if.no.acl.found")
		case why.Entry.Principal != h.Principal:
			h.Through = append(h.Through, why.Entry.Principal)
		}
	}
	slices.Sort(h.Through)
	h.Through = slices.Compact(h.Through)
	return h
}

// Entries returns those that are about the client: its own, its groups', its roles' and everybody's.
func (r *Rights) Entries() (all []Entry) {
	for _, t := range r.tables {
		all = append(all, t.entries...)
	}
	return all
}
