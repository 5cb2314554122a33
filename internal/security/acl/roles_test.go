// SPDX-License-Identifier: Apache-2.0

package acl

import (
	"fmt"
	"slices"
	"testing"
)

func binding(role, principal, host string, p Permission) Entry {
	return Entry{User, Literal, RolePrefix + role, principal, host, All, p}
}

func TestRoles(t *testing.T) {
	t.Parallel()
	rules := NewRules(slices.Values([]Entry{
		{Topic, Prefixed, "orders", "Role:reader", anything, Read, Allow},
		binding("reader", "User:ann", anything, Allow),
		binding("reader", "Group:finance", anything, Allow),
		binding("reader", "User:local", "10.0.0.0/8", Allow),
		binding("reader", "User:barred", anything, Deny),
		binding("reader", "Role:outer", anything, Allow),
		binding("outer", "User:nested", anything, Allow),
		{Topic, Literal, "orders", "Group:guests", anything, Read, Deny},
		{User, Literal, anything, "User:tokens", anything, All, Allow},
		{User, Prefixed, "Role:reader", "User:tokens", anything, All, Allow},
		{User, Literal, "Role:reader", "User:tokens", anything, CreateTokens, Allow},
	}), Options{})
	for _, c := range []struct {
		user, host string
		groups     []string
		want       bool
	}{
		{"ann", "", nil, true}, {"ann", "", []string{"guests"}, false},
		{"bob", "", []string{"a", "finance"}, true}, {"bob", "", nil, false}, {"bob", "", []string{"reader", "Role:reader", "*"}, false},
		{"local", "10.1.1.1", nil, true}, {"local", "11.1.1.1", nil, false},
		{"barred", "", []string{"finance"}, false},
		{"nested", "", nil, false}, {"tokens", "", nil, false}, {"Role:reader", "", nil, false},
	} {
		rights := rules.Of("User:"+c.user, c.host, c.groups...)
		why := rights.Why(Topic, Read, "orders")
		if rights.May(Topic, Read, "orders") != c.want || why.Allowed != c.want || (why.Binding != nil) != c.want {
			t.Errorf("%+v: %s", c, why)
		}
	}
}

// Decisions are the same whether the tables of a client's roles are merged or not.
func TestManyRoles(t *testing.T) {
	t.Parallel()
	names := []string{"a", "b", "c", "d", "e"}
	entries := []Entry{{Topic, Literal, "a", "Role:e", anything, Read, Deny}}
	for _, n := range names {
		entries = append(entries,
			Entry{Topic, Prefixed, n, RolePrefix + n, anything, Read, Allow},
			binding(n, GroupPrefix+n, anything, Allow),
		)
	}
	for _, used := range []int{0, maxMergedEntries} {
		rules := NewRules(slices.Values(entries), Options{})
		rules.mergedEntries = used
		for set := range 1 << len(names) {
			groups := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return set>>(n[0]-'a')&1 == 0 })
			for _, n := range names {
				want := slices.Contains(groups, n) && (n != "a" || !slices.Contains(groups, "e"))
				if rules.Of("User:ann", "", groups...).May(Topic, Read, n) != want {
					t.Errorf("groups %v, topic %s: want %v", groups, n, want)
				}
			}
		}
		if (len(rules.merged) > 0) != (used == 0) {
			t.Errorf("%d merged tables after %d entries", len(rules.merged), used)
		}
	}
}

func TestWho(t *testing.T) {
	t.Parallel()
	for want, entries := range map[string][]Entry{
		"[{Group:g * [Read] [Role:r]}]": {
			{Topic, Prefixed, "o", "Role:r", anything, Read, Allow}, binding("r", "Group:g", anything, Allow), binding("other", "User:b", anything, Allow),
		},
		"[{User:* * [Read] []} {User:b * [] []}]": {
			{Topic, Literal, anything, Everybody, anything, All, Allow}, {Topic, Literal, "orders", "User:b", anything, Read, Deny},
		},
		"[{User:a 10.0.0.0/8 [Read] []} {User:a 10.1.0.0/16 [] []}]": {
			{Topic, Literal, "orders", "User:a", "10.0.0.0/8", Read, Allow}, {Topic, Literal, "orders", Everybody, "10.1.0.0/16", Read, Deny},
		},
		"[{User:* * [Read] [allow.everyone.if.no.acl.found]}]": nil,
	} {
		if got := fmt.Sprint(NewRules(slices.Values(entries), Options{AllowIfNoACL: true}).Who(Topic, "orders", Read)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// BenchmarkRequest is all that access control adds to a request for one topic: it finds the rights of a
// client, whose groups give it some of 100 roles with 100 entries each, and asks once.
func BenchmarkRequest(b *testing.B) {
	var all []Entry
	for i := range 10_000 {
		all = append(all, Entry{
			Topic,
			Prefixed,
			fmt.Sprintf("team-%d.topic-%d", i%100, i),
			fmt.Sprint(RolePrefix, i%100),
			anything,
			Read,
			Allow,
		})
	}
	var groups []string
	for i := range 100 {
		groups = append(groups, fmt.Sprint("team-", i))
		all = append(all, binding(fmt.Sprint(i), GroupPrefix+groups[i], anything, Allow))
	}
	rules := NewRules(slices.Values(all), Options{})
	for _, roles := range []int{1, 10, 100} {
		b.Run(fmt.Sprint(roles, " roles"), func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if !rules.Of("User:ann", "10.0.0.1", groups[:roles]...).May(Topic, Read, all[i%100*100].Name) {
					b.Fatal("denied")
				}
			}
		})
	}
}
