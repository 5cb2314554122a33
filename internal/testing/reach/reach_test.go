// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"gregor/internal/testing/assert"
)

func TestTheTablesMatchTheSource(t *testing.T) {
	root := os.DirFS("../../..")
	if _, err := editedFiles(root, append([]fault{pauses, pausedBranches, sizes}, faults...)); err != nil {
		t.Error(err)
	}
	for _, f := range faults {
		if _, err := regexp.Compile(f.symptom); err != nil || f.symptom == "" {
			t.Errorf("fault %s has the symptom %q, want a regular expression", f.name, f.symptom)
		}
	}
	for _, b := range branches {
		if _, err := b.locate(root); err != nil {
			t.Error(err)
		}
	}
}

var example = fstest.MapFS{"p/a.go": {Data: []byte("package p\n\nfunc f(x bool) int {\n\tif x {\n\t\treturn 1\n\t}\n\treturn 2\n}\n")}}

func TestAnEditAppliesToExactlyOnePlace(t *testing.T) {
	files, err := editedFiles(example, []fault{{name: "one", edits: []edit{{"p/a.go", "if x {", "if x && !ACTIVE {"}}}})
	assert.NoError(t, err)
	if !strings.Contains(files["p/a.go"], `if x && !putBack("one") {`) || !strings.HasPrefix(files["p/put_back.go"], "package p\n") {
		t.Errorf("got %q, want the edit and the switch", files)
	}

	for name, e := range map[string]edit{
		"gone": {"p/a.go", "if y {", ""}, "ambiguous": {"p/a.go", "return", "return"}, "invalid": {"p/a.go", "if x {", "if"}, "no file": {"p/b.go", "x", "x"},
	} {
		if _, err := editedFiles(example, []fault{{name: name, edits: []edit{e}}}); err == nil {
			t.Errorf("%s: the edit applies, want an error", name)
		}
	}
}

func TestABranchThatNeverRanFails(t *testing.T) {
	const profile = "mode: count\ngregor/p/a.go:3.20,4.7 1 9\ngregor/p/a.go:4.7,6.3 1 0\ngregor/p/a.go:7.2,7.10 1 9\ngregor/p/b.go:4.7,6.3 1 5\n"
	rare := []branch{{"x is set", "p/a.go", "if x {"}}
	if err := countBranches(example, rare, profile, io.Discard); err == nil || !strings.Contains(err.Error(), "x is set") {
		t.Errorf("got %v, want an error that names the branch", err)
	}

	var out strings.Builder
	assert.NoError(t, countBranches(example, rare, profile+"gregor/p/a.go:4.7,6.3 1 3\n", &out))
	if got, want := strings.TrimSpace(out.String()), "3  x is set (p/a.go:5)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
