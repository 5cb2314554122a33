// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
)

func TestRules(t *testing.T) {
	long := strings.Repeat("x", maxColumns)
	for _, c := range []struct{ name, body, want string }{
		{"a call before the condition", "if f(); x {}", "own line"},
		{"an append before the condition", "if x = append(x, 1); len(x) > 1 {}", "own line"},
		{"an increment in a switch", "switch x++; {}", "own line"},
		{"a value that is not tested", "if y := f(); x { g(y) }", "own line"},
		{"a tested error", "if x, err = f(); err != nil {}", ""},
		{"a tested new value", "if y := f(); y > 0 {}", ""},
		{"the text of an error", `_ = strings.Contains(err.Error(), "x")`, "not their text"},
		{"an equal text of an error", `_ = err.Error() == "x"`, "not their text"},
		{"an exception", exception + "the library has no error value.\n" + `_ = err.Error() == "x"`, ""},
		{"a late check of an error", "err = cmp.Or(err, laterErr)", "first error"},
		{"a cleanup after an error", "err = cmp.Or(err, f.Close())", ""},
		{"three things in one assignment", "a, b, c = 1, f(), 3", "one assignment"},
		{"four fields without names", "_ = row{1, 2, 3, 4}", "name the fields"},
		{"a list of four", "_ = list{1, 2, 3, 4}", ""},
		{"long code", "f(" + long + ")", "columns"},
		{"a long message", `f("` + long + `")`, ""},
		{"long code around a message", "f(" + long + `, "` + long + `")`, "columns"},
		{"a long row of a table", "_ = []row{\n{" + long + "},\n}", ""},
		{"&& beside ||", "_ = a || b && c", "parentheses"},
		{"&& in parentheses", "_ = a || (b && c)", ""},
		{"an init function", "}\nfunc init() {", "init function"},
	} {
		text := "package p\ntype row struct{}\ntype list []int\nfunc f() {\n" + c.body + "\n}\n"
		findings, err := checkPackage([]source{{"p.go", text}})
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if c.want == "" && len(findings) > 0 {
			t.Errorf("%s: findings = %v, want none", c.name, findings)
		}
		if c.want != "" && (len(findings) != 1 || !strings.Contains(findings[0].rule, c.want)) {
			t.Errorf("%s: findings = %v, want one with %q", c.name, findings, c.want)
		}
	}
}

func TestRandomNumbersOfTestsHaveASeed(t *testing.T) {
	for _, c := range []struct {
		file, imported, call string
		want                 int
	}{
		{"p_test.go", "math/rand/v2", "rand.IntN(8)", 1},
		{"p_test.go", "math/rand", "rand.New(rand.NewSource(rand.Int63()))", 1},
		{"p_test.go", "math/rand/v2", "rand.New(rand.NewPCG(1, 2)).IntN(8)", 0},
		{"p_test.go", "crypto/rand", "rand.Text()", 0},
		{"p.go", "math/rand/v2", "rand.IntN(8)", 0},
	} {
		findings, err := checkPackage([]source{{c.file, "package p\nimport \"" + c.imported + "\"\nvar _ = " + c.call}})
		if err != nil || len(findings) != c.want {
			t.Errorf("%s of %s in %s: %v, %v; want %d findings", c.call, c.imported, c.file, findings, err, c.want)
		}
	}
}
