// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"strings"
	"testing"
)

// attributesOf takes names, where - is a dropped column and * precedes a generated one.
func attributesOf(names string) (attributes []attribute) {
	for i, name := range strings.Fields(names) {
		if name != "-" {
			attributes = append(attributes, attribute{Name: strings.TrimPrefix(name, "*"), Number: i + 1, Generated: name[0] == '*'})
		}
	}
	return attributes
}

func TestTheKeyOfAnOlderChange(t *testing.T) {
	const unknown = "unknown"
	for _, c := range []struct {
		current, key, logged string
		kind                 byte
		identity, want       string
	}{
		{"a b", "b a", "a b", 'f', "", "b a"},
		{"new n", "new", "old n", 'f', "", "old"},
		{"b a", "b", "a b", 'd', "a", "a"},
		{"once_generated id n", "id", "id n", 'f', "", "id"},
		{"new b", "b new", "old b", 'd', "old b", "b old"},
		{"- *g new n", "new", "old n", 'f', "", "old"},
		{"- new", "new", "x old", 'f', "", unknown},
		{"- new", "new", "x old", 'd', "old", "old"},
		{"- new", "new", "x old", 'i', "old", "old"},
		{"a added", "added", "a", 'f', "", ""},
		{"a added", "a added", "a", 'f', "", unknown},
		{"a added", "a added", "a", 'd', "a", "a"},
		{"a *g", "g", "a", 'f', "", "g"},
	} {
		var identity []string
		identity = append(identity, strings.Fields(c.identity)...)
		k, isKnown := loggedKey(key{Columns: strings.Fields(c.key)}, attributesOf(c.current), attributesOf(c.logged), c.kind, identity)
		got := strings.Join(k.Columns, " ")
		if !isKnown {
			got = unknown
		}
		if got != c.want {
			t.Errorf("%+v gives the key %q, want %q", c, got, c.want)
		}
	}
}

func TestSwappedNames(t *testing.T) {
	for current, want := range map[string]bool{"id n x": true, "n id x": false, "- id x": false, "*g n id x": false} {
		if got := hasSwappedNames(key{Columns: []string{"id"}}, attributesOf(current), attributesOf("n id x")); got != want {
			t.Errorf("from n id x to %s: %t, want %t", current, got, want)
		}
	}
}
