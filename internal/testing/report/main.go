// SPDX-License-Identifier: Apache-2.0

// Report reads the results of tests for the scripts in .ci.
//
//	go test -json ./... | report tests SUITE TIMES   prints failures, and appends the durations to the file TIMES
//	report run SUITE TIMES REPEATED COMMAND...       runs go test -json and does the same, and repeats failed set-ups
//	report coverage PROFILE LIST                     prints each package's coverage, and checks those in the file LIST
//
// If the variable MUST_PASS names a test, report run fails unless that test has passed.
package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
)

func main() {
	// .ci/slice stops a part with SIGTERM to all its processes. The input then ends, and the failures so far are printed.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM)

	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) == 3 && args[0] == "tests":
		times, err := openToAppend(args[2])
		if err != nil {
			return err
		}
		defer times.Close()
		_, err = reportTests(os.Stdin, os.Stdout, times, args[1])
		return err
	case len(args) > 4 && args[0] == "run":
		return runSuite(args[1], args[2], args[3], args[4:])
	case len(args) == 3 && args[0] == "coverage":
		list, err := os.ReadFile(args[2])
		if err != nil {
			return err
		}
		profile, err := os.Open(args[1])
		if err != nil {
			return err
		}
		defer profile.Close()
		return reportCoverage(profile, os.Stdout, string(list))
	}
	return errors.New("usage: report tests SUITE TIMES, report run SUITE TIMES REPEATED COMMAND..., or report coverage PROFILE LIST")
}

func openToAppend(file string) (*os.File, error) {
	return os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
}

func runSuite(suite, timesFile, repeatedFile string, command []string) error {
	times, err := openToAppend(timesFile)
	if err != nil {
		return err
	}
	defer times.Close()
	repeated, err := openToAppend(repeatedFile)
	if err != nil {
		return err
	}
	defer repeated.Close()

	r := repeater{mustPass: os.Getenv("MUST_PASS"), suite: suite, out: os.Stdout, repeated: repeated}
	r.run = func(flags ...string) (outcome, error) { return runTests(slices.Concat(command, flags), times, suite) }
	return r.runAll()
}

func runTests(command []string, times io.Writer, suite string) (outcome, error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return outcome{}, err
	}
	if err := cmd.Start(); err != nil {
		return outcome{}, err
	}

	o, err := reportTests(events, os.Stdout, times, suite)
	return o, cmp.Or(err, cmd.Wait())
}
