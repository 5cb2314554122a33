// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// packageRun holds the output of a package's tests until its result is known.
type packageRun struct {
	output []event
	passed map[string]bool // by test, including the skipped ones
}

// reportTests prints one line for a package that passes. For one that fails it prints all output except that of the
// tests that have passed, so a panic or a timeout in an unfinished test is shown too. Lines that are no events are
// copied. The status of go test tells whether all has passed.
func reportTests(in io.Reader, out, times io.Writer, suite string) (o outcome, _ error) {
	runs := map[string]*packageRun{}
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadString('\n')
		var e event
		switch {
		case json.Unmarshal([]byte(line), &e) != nil || e.Action == "":
			fmt.Fprint(out, line)
		case e.Package == "": // the compiler's output
			fmt.Fprint(out, e.Output)
		default:
			if runs[e.Package] == nil {
				runs[e.Package] = &packageRun{passed: map[string]bool{}}
			}
			recordTime(times, suite, e)
			if e.Action == "pass" && e.Test != "" {
				o.passed = append(o.passed, e.Test)
			}
			if e.Action == "fail" && e.Test == "" {
				o.noteFailure(runs[e.Package])
			}
			if runs[e.Package].add(out, e) {
				delete(runs, e.Package)
			}
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return o, err
		}
	}
	for _, unfinished := range runs {
		unfinished.printFailures(out)
		o.failedForGood = true
	}
	return o, nil
}

// add takes the next event of a package, and tells whether it was the last.
func (r *packageRun) add(out io.Writer, e event) (ended bool) {
	switch {
	case e.Action == "output":
		r.output = append(r.output, e)
	case e.Test != "":
		r.passed[e.Test] = e.Action == "pass" || e.Action == "skip"
	case e.Action == "fail":
		r.printFailures(out)
		return true
	case e.Action == "pass" && len(r.passed) > 0:
		fmt.Fprintf(out, "ok  %6.1f s  %s\n", e.Elapsed, e.Package)
		return true
	case e.Action == "pass" || e.Action == "skip":
		return true
	}
	return false
}

func (r *packageRun) printFailures(out io.Writer) {
	for _, e := range r.output {
		isProgress := slices.ContainsFunc([]string{"=== RUN", "=== PAUSE", "=== CONT"}, func(prefix string) bool {
			return strings.HasPrefix(e.Output, prefix)
		})
		if !r.passed[e.Test] && !isProgress {
			fmt.Fprint(out, e.Output)
		}
	}
}

// recordTime records packages and tests that took a second or more. Subtests count too, because the time of a test
// does not include its parallel subtests.
func recordTime(times io.Writer, suite string, e event) {
	if e.Elapsed < 1 {
		return
	}
	kind, name := "package", strings.TrimPrefix(e.Package, modulePrefix)
	if e.Test != "" {
		kind, name = "test", name+" "+e.Test
	}
	fmt.Fprintf(times, "%s\t%s\t%s\t%.1f\n", suite, kind, name, e.Elapsed)
}
