// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"slices"
	"strings"
	"testing"

	"gregor/connect"
)

// FuzzPath checks that a path without backticks is split at its dots, and that any names come back from backticks.
func FuzzPath(f *testing.F) {
	f.Add("a.b", "c")
	f.Add("`a.b`.c", "d`.e")
	f.Add("`a\\`.b", "")
	v2 := connect.Config{fieldSyntax.Name: "V2"}
	quote := func(name string) string { return "`" + strings.ReplaceAll(name, "`.", "\\`.") + "`" }

	f.Fuzz(func(t *testing.T, first, second string) {
		got, err := parsePath(v2, first)
		if want := strings.Split(first, "."); !strings.Contains(first, "`") && (err != nil || !slices.Equal(got, want)) {
			t.Fatalf("%q gives %q, %v; want %q", first, got, err, want)
		}

		// The syntax has no spelling for a name in backticks that ends with a backslash.
		if strings.HasSuffix(first, `\`) || strings.HasSuffix(second, `\`) {
			return
		}
		text := quote(first) + "." + quote(second)
		got, err = parsePath(v2, text)
		if want := (path{first, second}); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%q gives %q, %v; want %q", text, got, err, want)
		}
	})
}
