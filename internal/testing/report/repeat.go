// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/testing/process"
)

// This file runs a test once more if it has failed in its set-up, as when a port is taken or a start is too slow on a
// loaded machine. Nothing is repeated if the same run has any other failure.

// crash matches the traces of a race, a panic and a time-out, also in the end of a node's log that a test prints.
var crash = regexp.MustCompile(`DATA RACE|race detected|panic: |fatal error: |goroutine \d+ .*\[`)

// programFailed matches the end of a node or a command that has failed. That is a finding unless a port was taken.
var programFailed = regexp.MustCompile(`exit status \d|signal: |ended by itself`)

// packageSummary matches what go test itself prints for a package that has failed.
var packageSummary = regexp.MustCompile(`^(FAIL\b|coverage: |exit status 1$|$)`)

// outcome is what the events of a run tell beyond its status.
type outcome struct {
	passed        []string // the tests, without the skipped ones
	failedInSetUp []string
	failedForGood bool
}

// testOutput is what the lines of one test show.
type testOutput struct {
	exists, inSetUp, programFailed, portTaken bool
}

func (t testOutput) with(line string) testOutput {
	return testOutput{
		exists:        t.exists || (!strings.HasPrefix(line, "=== ") && !strings.HasPrefix(line, "--- ")),
		inSetUp:       t.inSetUp || strings.HasSuffix(line, process.SetUpFailed),
		programFailed: t.programFailed || programFailed.MatchString(line),
		portTaken:     t.portTaken || strings.Contains(strings.ToLower(line), "address already in use"),
	}
}

func (t testOutput) mayRepeat() bool { return t.inSetUp && (t.portTaken || !t.programFailed) }

// noteFailure takes a package that has failed.
func (o *outcome) noteFailure(r *packageRun) {
	outputs := map[string]testOutput{}
	for _, e := range r.output {
		line := strings.TrimSpace(e.Output)
		outputs[e.Test] = outputs[e.Test].with(line)
		findingOfTestMain := e.Test == "" && !packageSummary.MatchString(line)
		o.failedForGood = o.failedForGood || findingOfTestMain || crash.MatchString(line)
	}

	failed := slices.DeleteFunc(slices.Sorted(maps.Keys(r.passed)), func(test string) bool { return r.passed[test] })
	o.failedForGood = o.failedForGood || len(failed) == 0
	for _, test := range failed {
		// A parent fails with its subtest. If it has printed anything, that may be a finding of its own.
		hasFailedSubtest := slices.ContainsFunc(failed, func(other string) bool { return strings.HasPrefix(other, test+"/") })
		switch {
		case outputs[test].mayRepeat():
			o.failedInSetUp = append(o.failedInSetUp, test)
		case !hasFailedSubtest || outputs[test].exists:
			o.failedForGood = true
		}
	}
}

// repeater runs the tests of a suite.
type repeater struct {
	// run runs the suite's command with further flags of go test, and fails if the command does.
	run func(flags ...string) (outcome, error)

	// mustPass is empty, or names a test whose skipping or absence fails the run.
	mustPass string

	suite         string
	out, repeated io.Writer
}

func (r repeater) runAll() error {
	first, err := r.run()
	if err == nil && r.mustPass != "" && !slices.Contains(first.passed, r.mustPass) {
		return fmt.Errorf("%s was skipped, or does not exist", r.mustPass)
	}
	if err == nil || first.failedForGood || len(first.failedInSetUp) == 0 {
		return err
	}

	var errs []error
	for _, test := range first.failedInSetUp {
		fmt.Fprintf(r.out, "%s has failed in its set-up, and runs once more, alone\n", test)
		second, err := r.run("-run", exactly(test))
		if err == nil && !slices.Contains(second.passed, test) {
			err = errors.New("it has not run")
		}

		result := "ok"
		if err != nil {
			result = "FAILED"
			errs = append(errs, fmt.Errorf("the second run of %s: %w", test, err))
		}
		fmt.Fprintf(r.repeated, "%s\t%s\t%s\n", r.suite, test, result)
	}
	return errors.Join(errs...)
}

// exactly returns the pattern of one test or subtest.
func exactly(test string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
}
