// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client"
	"gregor/internal/client/aclname"
)

func isBinding(a client.ACL) bool { return aclname.Entry(a).IsBinding() }

func (p *planner) principals(declared []manifest.Principal) {
	entries := map[string][]client.ACL{}  // by principal
	bindings := map[string][]client.ACL{} // by role
	remains := map[string]bool{}          // whether a principal exists afterwards
	for _, a := range slices.SortedFunc(slices.Values(p.state.ACLs), client.CompareACLs) {
		entries[a.Principal] = append(entries[a.Principal], a)
		remains[a.Principal] = true
		if isBinding(a) {
			bindings[a.Name] = append(bindings[a.Name], a)
			remains[a.Name] = true
		}
	}
	for _, want := range declared {
		remains[want.Name] = !want.Absent
	}

	admins := administrators(p.state.ACLs, kmsg.ACLOperationAlter)
	for _, want := range declared {
		have := entries[want.Name]
		if want.Absent {
			want.ACLs = nil
			have = slices.Concat(have, bindings[want.Name])
		}
		p.checkRoles(want, remains)

		kind, name := manifest.Label(want.Name)
		change := Change{Kind: kind, Name: name}
		change.Details = p.credentials(want, &change)
		added, removed := len(p.AddACLs), len(p.RemoveACLs)
		change.Details = append(change.Details, p.acls(want, have)...)

		p.checkPrincipal(want, len(p.AddACLs) > added)
		if p.mayLockOut(p.AddACLs[added:], p.RemoveACLs[removed:], admins) {
			change.cannotBeUndone("the user of this command may lose the right to change ACLs")
		}

		_, hasPassword := p.state.Users[want.Name]
		p.record(want.Entry, hasPassword || len(have) > 0, change)
	}
	p.reportLeftovers(declared, entries)

	slices.SortFunc(p.AddACLs, denialsFirst)
	slices.SortFunc(p.RemoveACLs, func(a, b client.ACL) int { return denialsFirst(b, a) })
	p.RemoveACLs = slices.Compact(p.RemoveACLs)
	p.orderACLs(admins)
}

// denialsFirst puts the assignments of roles between denials and permissions, because a role may have both.
func denialsFirst(a, b client.ACL) int {
	rank := func(a client.ACL) int {
		switch {
		case a.Permission == kmsg.ACLPermissionTypeDeny:
			return 0
		case isBinding(a):
			return 1
		}
		return 2
	}
	return cmp.Or(rank(a)-rank(b), client.CompareACLs(a, b))
}

func (p *planner) checkRoles(want manifest.Principal, remains map[string]bool) {
	for _, a := range want.ACLs {
		if isBinding(a.ACL) && !remains[a.Name] {
			_, role := manifest.Label(a.Name)
			p.problems.Addf(a.Line, "there is no role %s, or the file deletes it; declare it under roles", role)
		}
	}
}

func (p *planner) acls(want manifest.Principal, have []client.ACL) (details []string) {
	wanted := map[client.ACL]bool{}
	for _, a := range have {
		wanted[a] = false
	}

	for _, a := range want.ACLs {
		_, known := wanted[a.ACL]
		p.checkACL(a, !known)
		if !known {
			p.AddACLs = append(p.AddACLs, a.ACL)
			details = append(details, "+ "+manifest.Describe(a.ACL))
		}
		wanted[a.ACL] = true
	}

	for _, a := range have {
		if wanted[a] {
			continue
		}
		if p.keepsFence(want, a, have) {
			continue
		}

		p.RemoveACLs = append(p.RemoveACLs, a)
		if a.Principal == want.Name {
			details = append(details, "- "+manifest.Describe(a))
		} else {
			details = append(details, "- its assignment to "+a.Principal)
		}
	}
	return details
}
