// SPDX-License-Identifier: Apache-2.0

package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestReleasedAPIStillExists(t *testing.T) {
	t.Parallel()
	packages, err := loadPublic("../..")
	if err != nil {
		t.Fatal(err)
	}
	now := list(packages)
	releases, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(releases) != 1 {
		t.Fatalf("found the listings %v with error %v, want one", releases, err)
	}
	text, err := os.ReadFile(releases[0])
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range missing(strings.Split(strings.TrimSpace(string(text)), "\n"), now) {
		t.Errorf("%s has a feature that was removed or changed: %s", releases[0], line)
	}
}

// missing returns the lines of old that are not in now, which must be sorted.
func missing(old, now []string) []string {
	return slices.DeleteFunc(old, func(line string) bool {
		_, found := slices.BinarySearch(now, line)
		return found
	})
}

func TestChangesAreJudged(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, old, now string
		compatible     bool
	}{
		{"function removed", "func F()", "", false},
		{"function added", "func F()", "func F(); func G()", true},
		{"parameter renamed", "func F[T any](a T) {}", "func F[U any](b U) {}", true},
		{"parameter changed", "func F(int)", "func F(int64)", false},
		{"no longer variadic", "func F(...int)", "func F([]int)", false},
		{"constraint narrowed", "func F[T any]() {}", "func F[T comparable]() {}", false},
		{"constant changed", "const C = 1", "const C = 2", false},
		{"field added", "type T struct{ A int }", "type T struct{ A, B int }", true},
		{"no longer comparable", "type T struct{}", "type T struct{ a []int }", false},
		{"receiver became a pointer", "type T int; func (T) M()", "type T int; func (*T) M()", false},
		{"interface grown", "type I interface{ A() }", "type I interface{ A(); B() }", false},
		{"sealed interface grown", "type I interface{ a() }", "type I interface{ a(); B() }", true},
		{"aliased type renamed", "type T = a; type a struct{ A int }; func F(a)", "type T = b; type b struct{ A int }; func F(b)", true},
		{"field of an aliased type removed", "type T = a; type a struct{ A int }", "type T = a; type a struct{}", false},
		{"field of a hidden result removed", "func F() a; type a struct{ A int }", "func F() a; type a struct{}", false},
	} {
		lost := missing(listSource(t, c.old), listSource(t, c.now))
		if compatible := len(lost) == 0; compatible != c.compatible {
			t.Errorf("%s: compatible is %t, want %t; missing lines: %q", c.name, compatible, c.compatible, lost)
		}
	}
}

func listSource(t *testing.T, source string) []string {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "p.go", "package p; "+source, 0)
	if err != nil {
		t.Fatal(err)
	}
	checker := types.Config{IgnoreFuncBodies: true}
	p, err := checker.Check("gregor/p", files, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return list([]*types.Package{p})
}
