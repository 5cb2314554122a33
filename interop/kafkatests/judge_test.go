// SPDX-License-Identifier: Apache-2.0

package kafkatests

import (
	"os"
	"slices"
	"strings"
	"testing"
)

const someExpectations = `# A comment.
difference: Gregor answers at once.
  k.A#testWaits  expected: <5>
  k.A#testLayouts[combined]  timed out
not applicable: The test reads a field.
  k.A#testField[2]  needs Log.field
left out: The test races with itself.
  k.A#testRace
`

func parsed[T any](t *testing.T, parse func(string) ([]T, error), text string) []T {
	t.Helper()
	list, err := parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// rows reads results whose columns are separated by bars.
func rows(t *testing.T, lines ...string) []result {
	t.Helper()
	return parsed(t, parseResults, strings.ReplaceAll(strings.Join(lines, "\n"), "|", "\t"))
}

func wantProblem(t *testing.T, v *verdict, want string) {
	t.Helper()
	switch {
	case want == "" && len(v.problems) > 0:
		t.Errorf("got the problems %q, want none", v.problems)
	case want != "" && (len(v.problems) != 1 || !strings.Contains(v.problems[0], want)):
		t.Errorf("got the problems %q, want one with %q", v.problems, want)
	}
}

func TestJudge(t *testing.T) {
	expected := parsed(t, parseExpectations, someExpectations)
	for _, c := range []struct{ name, row, problem string }{
		{"a test passes", "passed|k.A|testOther|1|0|", ""},
		{"a test fails", "failed|k.A|testOther|1|0|boom", "k.A#testOther[1] failed: boom"},
		{"an unlisted test needs internals", "failed|k.A|testOther|1|0|needs Log.field", "failed: needs Log.field"},
		{"a listed test fails", "failed|k.A|testWaits|3|0|Error: expected: <5> but was: <0>", ""},
		{"a listed test passes", "passed|k.A|testWaits|1|0|", "remove it"},
		{"a listed test fails in another way", "failed|k.A|testWaits|1|0|records were lost", "another way"},
		{"the node of a listed test does not start", "node-failed|k.A|testWaits|1|0|node 1 ended: expected: <5>", "node 1 ended"},
		{"a namesake in another class fails", "failed|k.B|testWaits|1|0|expected: <5>", "failed"},
		{"the listed layout fails", "failed|k.A|testLayouts|combined-2|0|timed out", ""},
		{"the other layout fails", "failed|k.A|testLayouts|separate-2|0|timed out", "failed"},
		{"the other layout passes", "passed|k.A|testLayouts|separate-2|0|", ""},
		{"a variant with a longer number fails", "failed|k.A|testField|21|0|needs Log.field", "failed"},
		{"a test is only counted", "counted|k.A|testOther|1|0|", "did not run"},
	} {
		t.Run(c.name, func(t *testing.T) { wantProblem(t, judge(rows(t, c.row), expected), c.problem) })
	}
}

func TestCompleteness(t *testing.T) {
	expected := parsed(t, parseExpectations, someExpectations)
	classes := []class{{name: "k.A", tests: [2]int{4, 1}}}
	all := rows(t, "failed|k.A|testWaits|1|0|expected: <5>", "failed|k.A|testField|2|0|needs Log.field",
		"passed|k.A|testLayouts|separate-1|0|", "passed|k.A|testOther|1|0|")

	for _, c := range []struct {
		name    string
		results []result
		layout  layout
		problem string
	}{
		{"all tests ran", all, firstLayout, ""},
		{"a test is missing", all[:3], firstLayout, "has 3 results, and classes.txt wants 4"},
		{"a test is new", slices.Concat(all, all[3:]), firstLayout, "has 5 results"},
		{"a listed test was renamed", slices.Concat(all[1:], all[3:]), firstLayout, "testWaits is in expected-failures.txt"},
		{"the second layout has fewer tests", all[3:], secondLayout, ""},
		{"nothing ran", nil, secondLayout, "has 0 results"},
	} {
		t.Run(c.name, func(t *testing.T) {
			v := judge(c.results, expected)
			v.checkComplete(c.results, classes, c.layout, expected)
			wantProblem(t, v, c.problem)
		})
	}

	if got, want := judge(all, expected).summary(), "2 passed, 1 meet a documented difference, 1 do not apply; 0 problems"; got != want {
		t.Errorf("the summary is %q, want %q", got, want)
	}
}

func TestMalformedFilesAreRefused(t *testing.T) {
	const heading = "difference: A reason.\n"
	for _, text := range []string{
		"  k.A#test  message",
		"fault: A reason.",
		"difference: ",
		heading + "  k.A#test",
		heading + "  k.A  message",
		heading + "  k.A#test  message\n  k.A#test[1]  message",
		heading + "  k.A#test[combined-1]  message\n  k.A#test[combined]  message",
		"left out: A reason.\n  k.A#test[1]",
	} {
		if _, err := parseExpectations(text); err == nil {
			t.Errorf("the expected failures %q were accepted", text)
		}
	}

	for _, text := range []string{
		"k.A 1 0", "[g] daily 1", "[g] short 0", "[g] short 1\nk.A 1", "[g] short 1\nk.A 0 0", "[g] short 1\nk.A 1 -1",
		"[g] short 1\nk.A 1 0 quick", "[g] short 1\nk.A 1 0\n[h] long 1\nk.A 1 0",
	} {
		if _, err := parseGroups(text); err == nil {
			t.Errorf("the classes %q were accepted", text)
		}
	}

	for _, text := range []string{"passed\tk.A\ttest", "skipped\tk.A\ttest\t1\t0\t"} {
		if _, err := parseResults(text); err == nil {
			t.Errorf("the results %q were accepted", text)
		}
	}
}

func TestRunnerArgument(t *testing.T) {
	expected := parsed(t, parseExpectations, someExpectations)
	c := class{name: "k.A", options: []string{"whole"}}
	for only, want := range map[string]string{
		"":                "k.A,whole#(?!testRace$)(.*)",
		"A#testX k.A#y B": "k.A,whole#(?!testRace$)(testX|y)",
		"B AA":            "",
	} {
		if got := runnerArgument(c, strings.Fields(only), expected); got != want {
			t.Errorf("%q selects %q, want %q", only, got, want)
		}
	}
}

// suiteFiles returns the content of the suite's two files.
func suiteFiles(t *testing.T) ([]group, []expectation) {
	t.Helper()
	return parsed(t, parseGroups, read(t, "classes.txt")), parsed(t, parseExpectations, read(t, "expected-failures.txt"))
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEveryExpectedFailureIsInAListedClass(t *testing.T) {
	groups, expected := suiteFiles(t)
	listed := map[string]bool{}
	for _, g := range groups {
		for _, c := range g.classes {
			listed[c.name] = true
		}
	}
	for _, e := range expected {
		if !listed[e.class] {
			t.Errorf("%s is in expected-failures.txt, but not in classes.txt", e.class)
		}
	}
}
