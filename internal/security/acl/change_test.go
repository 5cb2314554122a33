// SPDX-License-Identifier: Apache-2.0

package acl

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestChangedRulesDecideLikeNewOnes(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	principals := []string{"User:a", "User:b", Everybody, "Group:x", "Group:y", "Group:z"}
	names := []string{"a", "ab", "abc", "b", anything}
	draw := func() Entry {
		return Entry{
			Resource: Topic, Pattern: []PatternType{Literal, Prefixed}[random.IntN(2)], Name: names[random.IntN(len(names))],
			Principal: principals[random.IntN(len(principals))], Host: []string{anything, "10.0.0.1"}[random.IntN(2)],
			Operation: Read, Permission: []Permission{Allow, Allow, Deny}[random.IntN(3)],
		}
	}
	decisions := func(r *Rules) (all []bool) {
		for _, groups := range [][]string{nil, {"x", "y", "z"}} {
			for _, name := range []string{"a", "ab", "abcd", "b", "c"} {
				all = append(all, r.Of("User:a", "10.0.0.1", groups...).May(Topic, Read, name))
				all = append(all, r.Of("User:b", "10.0.0.2", groups...).May(Topic, Read, name))
			}
		}
		return all
	}
	byText := func(a, b Entry) int { return strings.Compare(a.String(), b.String()) }
	options := Options{AllowIfNoACL: true}
	entries := map[Entry]bool{}
	rules := NewRules(maps.Keys(entries), options)
	for step := range 2000 {
		var added, removed []Entry
		if e := draw(); !entries[e] {
			added = append(added, e)
		}
		for _, e := range slices.SortedFunc(maps.Keys(entries), byText) {
			if random.IntN(8) == 0 {
				removed = append(removed, e)
				delete(entries, e)
			}
		}
		for _, e := range added {
			entries[e] = true
		}
		before, old := decisions(rules), rules
		rules = rules.With(added, removed)
		if got, want := decisions(rules), decisions(NewRules(maps.Keys(entries), options)); !slices.Equal(got, want) {
			t.Fatalf("step %d adds %v and removes %v: decisions %v, want %v", step, added, removed, got, want)
		}
		if got := decisions(old); !slices.Equal(got, before) {
			t.Fatalf("step %d changed the former rules: decisions %v, want %v", step, got, before)
		}
	}
}

func TestMergedTableOutlivesOtherChanges(t *testing.T) {
	t.Parallel()
	grant := func(principal, name string) []Entry {
		return []Entry{{
			Resource: Topic, Pattern: Literal, Name: name, Principal: principal, Host: anything, Operation: Read, Permission: Allow,
		}}
	}
	merged := func(r *Rules) *table { return r.Of("User:a", "", "x", "y", "z").tables[0] }
	rules := NewRules(slices.Values(slices.Concat(grant("Group:x", "t"), grant("Group:y", "t"), grant("Group:z", "t"))), Options{})
	before := merged(rules)
	if merged(rules.With(grant("User:b", "u"), nil)) != before {
		t.Error("an entry of another principal had the table merged again")
	}
	if changed := rules.With(grant("Group:x", "u"), nil); len(changed.merged) != 0 {
		t.Errorf("%d merged tables are kept after one of their parts has changed, want 0", len(changed.merged))
	}
}
