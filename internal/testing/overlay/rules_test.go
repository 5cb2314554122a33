// SPDX-License-Identifier: Apache-2.0

package overlay

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

func doorRules(list ...Rule) Rules {
	return Rules{Root: "testdata", List: list, Seeds: map[string]int{"door TestSeeds": 7}}
}

// doorRule runs a statement in the door while the rule is left out.
func doorRule(name, statement, test string) Rule {
	return Rule{name, "door/door.go", "return hasKey", "if OMITTED { " + statement + " }\nOLD", "door " + test}
}

func doorProver(t *testing.T, rules Rules) *prover {
	return assert.Must(newProver(rules, assert.Must(rules.edit()), t.TempDir()))
}

func TestOnlyAFailedTestProvesARule(t *testing.T) {
	t.Setenv("SEED", "1") // The caller's seeds must not reach the tests.
	cases := []struct {
		rule Rule
		want error
	}{
		{doorRule("noticed", "return true", "TestLocked"), nil},
		{doorRule("own seeds", "return true", "TestSeeds"), nil},
		{doorRule("unnoticed", "return false", "TestLocked"), errPasses},
		{doorRule("panic", "panic(1)", "TestLocked"), errAborted},
		{doorRule("exit", "return true", "TestFailsAndExits"), errAborted},
		{doorRule("broken test", "return true", "TestBroken"), errAlwaysFails},
		{doorRule("flaky test", "return true", "TestFlaky"), errFlaky},
		{doorRule("skipped test", "return true", "TestSkipped"), errNoTest},
		{doorRule("missing test", "return true", "TestMissing"), errNoTest},
	}
	hang := doorRule("hang", "select {}", "TestLocked")
	rules := doorRules(hang)
	for _, c := range cases {
		rules.List = append(rules.List, c.rule)
	}

	p := doorProver(t, rules)
	for _, c := range cases {
		failure, err := p.prove(t.Context(), c.rule)
		if !errors.Is(err, c.want) || strings.Contains(failure, "the door opens without a key") != (c.want == nil) {
			t.Errorf("%s: the failure is %q and the error %v, want the error %v", c.rule.Name, failure, err, c.want)
		}
	}

	// The run with all rules is not repeated, so only the run that hangs has this timeout.
	p.rules.Timeout = time.Millisecond
	_, err := p.prove(t.Context(), hang)
	if !errors.Is(err, errAborted) || !strings.Contains(err.Error(), "test timed out") {
		t.Errorf("a run that hangs has the error %v, want %v", err, errAborted)
	}
}

func TestAFailedBuildProvesNothing(t *testing.T) {
	rule := doorRule("no build", "return 1", "TestLocked")
	_, err := doorProver(t, doorRules(rule)).prove(t.Context(), rule)
	if !errors.Is(err, errBuild) {
		t.Errorf("the error is %v, want %v", err, errBuild)
	}
}

func TestEachAlternativeOfAPatternNamesATest(t *testing.T) {
	for pattern, want := range map[string]bool{
		"TestLocked$": true, "Lock|Seeds": true, "TestLock$": false, "TestLocked|TestMissing": false, "": false, "(": false,
	} {
		err := doorRules(doorRule("a key is needed", "return true", pattern)).findTests()
		assert.Equal(t, "whether the pattern "+pattern+" is accepted", err == nil, want)
	}
}
