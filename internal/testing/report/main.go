// SPDX-License-Identifier: Apache-2.0

// Report reads the results of tests for the scripts in .ci.
//
//	go test -json ./... | report tests SUITE TIMES   prints failures, and appends the durations to the file TIMES
//	report coverage PROFILE LIST                     prints each package's coverage, and checks those in the file LIST
package main

import (
	"errors"
	"fmt"
	"os"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) == 3 && args[0] == "tests":
		times, err := os.OpenFile(args[2], os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		defer times.Close()
		return reportTests(os.Stdin, os.Stdout, times, args[1])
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
	return errors.New("usage: report tests SUITE TIMES, or report coverage PROFILE LIST")
}
