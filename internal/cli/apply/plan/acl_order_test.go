// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/client"
	"gregor/internal/testing/assert"
)

// readers returns pairs of a user and a topic, for entries without denials in which only roles have grants.
func readers(entries []client.ACL) (pairs []string) {
	for _, binding := range entries {
		for _, grant := range entries {
			if isBinding(binding) && grant.Principal == binding.Name {
				pairs = append(pairs, binding.Principal+" "+grant.Name)
			}
		}
	}
	return pairs
}

// rolesFile makes the roles q and r from three bits each: their grants on two topics, and whether ann has them. Bob always has q.
func rolesFile(bits int) string {
	pick := func(bits int, first, second string) string {
		return strings.Join([][]string{nil, {first}, {second}, {first, second}}[bits&3], ", ")
	}
	const x, y = "{topic: x, allow: read}", "{topic: y, allow: read}"
	return fmt.Sprintf("{roles: [{name: q, acls: [%s]}, {name: r, acls: [%s]}], users: [{name: ann, roles: [%s]}, {name: bob, roles: q}]}",
		pick(bits, x, y), pick(bits>>2, x, y), pick(bits>>4, "q", "r"))
}

func TestNoInterruptionLeavesARightThatNoFileGives(t *testing.T) {
	t.Parallel()
	const files = 64
	for i := range files * files {
		from, to := rolesFile(i/files), rolesFile(i%files)
		entries := assert.Must(New(read(from), State{})).AddACLs
		wanted := assert.Must(New(read(to), State{})).AddACLs
		before, after := readers(entries), readers(wanted)
		check := func() {
			now := readers(entries)
			for _, pair := range now {
				if !slices.Contains(before, pair) && !slices.Contains(after, pair) {
					t.Fatalf("from %s\nto %s:\n%q is allowed in between, want it refused", from, to, pair)
				}
			}
			for _, pair := range before {
				if strings.Contains(pair, "bob") && slices.Contains(after, pair) && !slices.Contains(now, pair) {
					t.Fatalf("from %s\nto %s:\n%q is refused in between, want it allowed", from, to, pair)
				}
			}
		}

		p := assert.Must(New(read(to), State{ACLs: entries}))
		for _, step := range append([]ACLStep{{Add: p.EarlyACLs}}, p.LateACLs...) {
			for _, a := range step.Add {
				entries = append(entries, a)
				check()
			}
			for _, a := range step.Remove {
				entries = slices.DeleteFunc(entries, func(b client.ACL) bool { return a == b })
				check()
			}
		}
		slices.SortFunc(entries, denialsFirst)
		assert.Equal(t, "the entries from "+from+" to "+to, entries, wanted)
	}
}
