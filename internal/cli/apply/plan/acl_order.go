// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// ACLStep adds entries, and then removes others.
type ACLStep struct{ Add, Remove []client.ACL }

// orderACLs sets EarlyACLs and LateACLs. Entries are added before others are removed, so that a client keeps the rights that it has
// before and after. But if both the grants and the members of a role change, a run that stops there would leave the new grants to
// members that leave, and the old grants to members that join. So such a role loses its members first, and gains them last.
//
// Two kinds of roles keep the plain order: those with a denial, which must bind as long as the permissions that it restricts, and
// those of administrators, who can give themselves any right, and of whom the caller may be one.
func (p *planner) orderACLs(admins map[string]bool) {
	denies := map[string]bool{}
	for _, a := range slices.Concat(p.state.ACLs, p.AddACLs) {
		if a.Permission == kmsg.ACLPermissionTypeDeny {
			denies[a.Principal] = true
		}
	}
	mayReorder := func(role string) bool { return !denies[role] && !admins[role] }
	added, removed := roleChangesOf(p.AddACLs, mayReorder), roleChangesOf(p.RemoveACLs, mayReorder)

	var leaving, newGrants, oldGrants, joining, rest []client.ACL
	for _, a := range p.AddACLs {
		switch {
		case removed.members[a.Principal]:
			newGrants = append(newGrants, a)
		case isAssignment(a) && removed.grants[a.Name]:
			joining = append(joining, a)
		default:
			p.EarlyACLs = append(p.EarlyACLs, a)
		}
	}
	for _, a := range p.RemoveACLs {
		switch {
		case added.members[a.Principal]:
			oldGrants = append(oldGrants, a)
		case isAssignment(a) && added.grants[a.Name]:
			leaving = append(leaving, a)
		default:
			rest = append(rest, a)
		}
	}
	p.LateACLs = []ACLStep{{Remove: leaving}, {newGrants, oldGrants}, {joining, rest}}
}

func isAssignment(a client.ACL) bool {
	return isBinding(a) && a.Permission == kmsg.ACLPermissionTypeAllow
}

// roleChanges has the principals whose grants, and the roles whose members, some entries concern.
type roleChanges struct{ grants, members map[string]bool }

func roleChangesOf(entries []client.ACL, counts func(role string) bool) roleChanges {
	c := roleChanges{map[string]bool{}, map[string]bool{}}
	for _, a := range entries {
		if isAssignment(a) {
			c.members[a.Name] = counts(a.Name)
		} else {
			c.grants[a.Principal] = counts(a.Principal)
		}
	}
	return c
}
