// SPDX-License-Identifier: Apache-2.0

package kafkatests

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// status is the first column of the rows that java/runner/Job.java writes.
type status string

const (
	passed     status = "passed"
	failed     status = "failed"
	nodeFailed status = "node-failed" // A node did not start, or crashed.
	counted    status = "counted"     // The test was only counted, and did not run.
)

// result is the outcome of one variant of a test.
type result struct {
	status                 status
	class, method, variant string
	message                string
}

func (r result) String() string { return fmt.Sprintf("%s#%s[%s]", r.class, r.method, r.variant) }

func parseResults(text string) ([]result, error) {
	var results []result
	err := eachLine(text, func(line string) error {
		f := strings.Split(line, "\t")
		if len(f) != 6 || !slices.Contains([]status{passed, failed, nodeFailed, counted}, status(f[0])) {
			return errors.New("want a status, a class, a method, a variant, seconds and a message")
		}
		results = append(results, result{status: status(f[0]), class: f[1], method: f[2], variant: f[3], message: f[5]})
		return nil
	})
	return results, err
}
