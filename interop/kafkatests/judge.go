// SPDX-License-Identifier: Apache-2.0

package kafkatests

import (
	"fmt"
	"slices"
	"strings"
)

// verdict is the judgement on the results of a run. The run has passed if there are no problems.
type verdict struct {
	passed   int
	excused  map[kind]int
	problems []string
}

func (v *verdict) problemf(format string, args ...any) {
	v.problems = append(v.problems, fmt.Sprintf(format, args...))
}

func (v *verdict) summary() string {
	return fmt.Sprintf("%d passed, %d meet a documented difference, %d do not apply; %d problems",
		v.passed, v.excused[difference], v.excused[notApplicable], len(v.problems))
}

// judge compares each result with what is expected of its test.
func judge(results []result, expected []expectation) *verdict {
	v := &verdict{excused: map[kind]int{}}
	for _, r := range results {
		i := slices.IndexFunc(expected, func(e expectation) bool { return e.covers(r) })
		switch {
		case r.status == nodeFailed:
			v.problemf("%s: %s", r, r.message)
		case r.status == counted:
			v.problemf("%s did not run", r)
		case r.status == passed && i < 0:
			v.passed++
		case r.status == passed:
			v.problemf("%s passes, so remove it from expected-failures.txt (%s)", r, expected[i].reason)
		case i < 0:
			v.problemf("%s failed: %s", r, r.message)
		case !strings.Contains(r.message, expected[i].symptom):
			v.problemf("%s must fail with %q, but failed in another way: %s", r, expected[i].symptom, r.message)
		default:
			v.excused[expected[i].kind]++
		}
	}
	return v
}

// checkComplete adds a problem for each class that has not run all of its tests, and for each listed test that does not exist.
func (v *verdict) checkComplete(results []result, classes []class, l layout, expected []expectation) {
	tests := map[string]int{} // by class
	methods := map[[2]string]bool{}
	for _, r := range results {
		tests[r.class]++
		methods[[2]string{r.class, r.method}] = true
	}

	for _, c := range classes {
		if tests[c.name] != c.tests[l] {
			v.problemf("%s has %d results, and classes.txt wants %d", c.name, tests[c.name], c.tests[l])
		}
	}
	if l != firstLayout {
		return // Not every test has a second layout.
	}

	for _, e := range expected {
		hasRunClass := slices.ContainsFunc(classes, func(c class) bool { return c.name == e.class })
		if hasRunClass && e.kind != leftOut && !methods[[2]string{e.class, e.method}] {
			v.problemf("%s#%s is in expected-failures.txt, but did not run", e.class, e.method)
		}
	}
}
