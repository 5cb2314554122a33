// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/process"
)

// eventsOf turns lines of the form "ACTION TEST OUTPUT" into events. The test "-" is the package itself.
func eventsOf(lines string) io.Reader {
	var events strings.Builder
	for line := range strings.Lines(lines) {
		parts := append(strings.SplitN(strings.TrimSpace(line), " ", 3), "")
		e := event{Action: parts[0], Package: "gregor/a", Test: strings.TrimPrefix(parts[1], "-"), Output: parts[2] + "\n"}
		_ = json.NewEncoder(&events).Encode(e) // Strings cannot fail.
	}
	return strings.NewReader(events.String())
}

func TestOnlyFailedSetUpsAreRepeated(t *testing.T) {
	const (
		setUp = "output TestA === RUN TestA\noutput TestA/b.c no port\noutput TestA/b.c set_up.go:1: " + process.SetUpFailed + "\n" +
			"fail TestA/b.c\noutput TestA --- FAIL: TestA\nfail TestA\n"
		end    = "fail -\n"
		passes = "pass TestA/b.c\npass TestA\npass -\n"
	)
	for _, c := range []struct {
		what, first, second string
		succeeds            bool
		repeated            string
	}{
		{"a run that passes", passes, "", true, ""},
		{"a set-up that fails once", "pass TestB\n" + setUp + end, passes, true, "cluster\tTestA/b.c\tok\n"},
		{"a set-up that fails twice", setUp + end, setUp + end, false, "cluster\tTestA/b.c\tFAILED\n"},
		{"a second run that skips it", setUp + end, "skip TestA/b.c\npass TestA\npass -\n", false, "cluster\tTestA/b.c\tFAILED\n"},
		{"a finding", "output TestB a record is lost\nfail TestB\n" + end, "", false, ""},
		{"a finding beside a set-up", setUp + "fail TestB\n" + end, "", false, ""},
		{"a finding of the parent", "output TestA a record is lost\n" + setUp + end, "", false, ""},
		{"a race", "output TestA/b.c WARNING: DATA RACE\n" + setUp + end, "", false, ""},
		{"a panic of a node", "output TestA/b.c panic: index out of range\n" + setUp + end, "", false, ""},
		{"the end of a node's stacks", "output TestA/b.c goroutine 7 [select]:\n" + setUp + end, "", false, ""},
		{"a node that refuses to start", "output TestA/b.c node 1 ended by itself: exit status 1\n" + setUp + end, "", false, ""},
		{"a node that is killed", "output TestA/b.c clean stop of the node: signal: killed\n" + setUp + end, "", false, ""},
		{"a finding of TestMain", setUp + "output - a goroutine has leaked\n" + end, "", false, ""},
		{"the summary of go test", setUp + "output - FAIL\noutput - exit status 1\n" + end, passes, true, "cluster\tTestA/b.c\tok\n"},
		{
			"a node whose port is taken", "output TestA/b.c exit status 1\noutput TestA/b.c bind: address already in use\n" + setUp + end,
			passes, true, "cluster\tTestA/b.c\tok\n",
		},
		{"a test that does not end", setUp + "run TestB\n" + end, "", false, ""},
		{"a package that does not end", setUp, "", false, ""},
		{"another package that does not build", end + setUp + end, "", false, ""},
	} {
		var repeated strings.Builder
		r := repeater{suite: "cluster", out: io.Discard, repeated: &repeated, run: func(flags ...string) (outcome, error) {
			lines := c.first
			if len(flags) > 0 {
				assert.Equal(t, "the flags after "+c.what, flags, []string{"-run", `^TestA$/^b\.c$`})
				lines = c.second
			}
			o := assert.Must(reportTests(eventsOf(lines), io.Discard, io.Discard, "cluster"))
			if strings.Contains(lines, "fail ") {
				return o, errors.New("exit status 1")
			}
			return o, nil
		}}

		assert.Equal(t, "whether the suite passes after "+c.what, r.runAll() == nil, c.succeeds)
		assert.Equal(t, "the repeated tests after "+c.what, repeated.String(), c.repeated)
	}
}

func TestATestThatMustPassMayNotBeSkipped(t *testing.T) {
	cases := map[string]bool{"pass TestA\npass -\n": true, "skip TestA\npass -\n": false, "pass TestB\npass -\n": false}
	for lines, succeeds := range cases {
		r := repeater{mustPass: "TestA", run: func(...string) (outcome, error) {
			return reportTests(eventsOf(lines), io.Discard, io.Discard, "cluster")
		}}
		assert.Equal(t, "whether the suite passes after "+lines, r.runAll() == nil, succeeds)
	}
}
