// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestTestsShowOnlyWhatHasNotPassed(t *testing.T) {
	const events = `installing kcat
{"ImportPath":"gregor/c","Action":"build-output","Output":"c.go:1: undefined\n"}
{"Action":"output","Package":"gregor/a","Test":"TestQuiet","Output":"log of a passing test\n"}
{"Action":"pass","Package":"gregor/a","Test":"TestQuiet","Elapsed":2}
{"Action":"output","Package":"gregor/b","Test":"TestWrong","Output":"=== RUN   TestWrong\n"}
{"Action":"output","Package":"gregor/b","Test":"TestWrong","Output":"got 1, want 2\n"}
{"Action":"pass","Package":"gregor/a","Elapsed":2.5}
{"Action":"fail","Package":"gregor/b","Test":"TestWrong","Elapsed":0.1}
{"Action":"output","Package":"gregor/b","Test":"TestGood","Output":"log of another\n"}
{"Action":"pass","Package":"gregor/b","Test":"TestGood"}
{"Action":"output","Package":"gregor/b","Test":"TestHangs","Output":"panic: test timed out\n"}
{"Action":"output","Package":"gregor/b","Output":"FAIL gregor/b\n"}
{"Action":"fail","Package":"gregor/b","Elapsed":0.2}
{"Action":"output","Package":"gregor/d","Test":"TestKilled","Output":"last words\n"}`
	var out, times strings.Builder
	if _, err := reportTests(strings.NewReader(events), &out, &times, "unit"); err != nil {
		t.Fatal(err)
	}
	want := "installing kcat\nc.go:1: undefined\nok     2.5 s  gregor/a\ngot 1, want 2\npanic: test timed out\nFAIL gregor/b\nlast words\n"
	if out.String() != want {
		t.Errorf("output:\n%s\nwant:\n%s", &out, want)
	}
	if want := "unit\ttest\ta TestQuiet\t2.0\nunit\tpackage\ta\t2.5\n"; times.String() != want {
		t.Errorf("times = %q, want %q", &times, want)
	}
}

func TestCoverageCountsTheTestsOfAllPackages(t *testing.T) {
	const profile = `mode: set
gregor/a/a.go:1.1,2.2 4 0
gregor/a/a.go:3.1,4.2 1 0
gregor/a/b/b.go:1.1,2.2 3 1
gregor/a/b/b.go:3.1,4.2 1 0
gregor/a/a.go:1.1,2.2 4 1
gregor/a/b/b.go:1.1,2.2 3 0
`
	const table = "coverage  statements  package\n  80.0 %           5  a\n  75.0 %           4  a/b\n"
	for list, want := range map[string]string{
		"# a comment\n\na\n": "<nil>",
		"a/b":                "a/b has 3 of 4 statements covered, want 80 %",
		"moved":              "moved is listed, but is not in the profile",
	} {
		var out strings.Builder
		if got := fmt.Sprint(reportCoverage(strings.NewReader(profile), &out, list)); got != want {
			t.Errorf("error with the list %q = %s, want %s", list, got, want)
		}
		if out.String() != table {
			t.Errorf("table with the list %q:\n%s\nwant:\n%s", list, &out, table)
		}
	}
}
