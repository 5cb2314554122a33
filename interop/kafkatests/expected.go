// SPDX-License-Identifier: Apache-2.0

package kafkatests

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// kind says why a test is listed in expected-failures.txt.
type kind string

const (
	notApplicable kind = "not applicable" // The test needs a broker in its own JVM.
	difference    kind = "difference"     // Gregor behaves differently, and the reference says so.
	leftOut       kind = "left out"       // The test is not run, for example because its result depends on timing.
)

var kinds = []kind{notApplicable, difference, leftOut}

// expectation is a test that must fail, and in a certain way.
type expectation struct {
	class, method string
	variant       string // such as "2", "combined" or "separate-1"; empty for all variants
	symptom       string // a part of the failure's message
	kind          kind
	reason        string
}

func (e expectation) covers(r result) bool {
	isVariant := e.variant == "" || e.variant == r.variant || strings.HasPrefix(r.variant, e.variant+"-")
	return e.class == r.class && e.method == r.method && isVariant
}

var expectedTest = regexp.MustCompile(`^  ([\w.$]+)#(\w+)(?:\[([\w-]+)\])?(?: +(\S.*))?$`)

// parseExpectations reads expected-failures.txt.
func parseExpectations(text string) ([]expectation, error) {
	var all []expectation
	var heading expectation
	err := eachLine(text, func(line string) error {
		if line[0] != ' ' {
			name, reason, _ := strings.Cut(line, ": ")
			heading = expectation{kind: kind(name), reason: reason}
			if !slices.Contains(kinds, heading.kind) || !strings.HasSuffix(reason, ".") {
				return fmt.Errorf("want one of %q, a colon, and a sentence with the reason", kinds)
			}
			return nil
		}

		e, err := parseExpectation(line, heading)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(all, e.overlaps) {
			return fmt.Errorf("%s#%s is listed twice", e.class, e.method)
		}
		all = append(all, e)
		return nil
	})
	return all, err
}

func parseExpectation(line string, heading expectation) (expectation, error) {
	m := expectedTest.FindStringSubmatch(line)
	if m == nil {
		return expectation{}, errors.New("want two spaces, CLASS#METHOD or CLASS#METHOD[VARIANT], and a part of the failure's message")
	}

	e := expectation{class: m[1], method: m[2], variant: m[3], symptom: m[4], kind: heading.kind, reason: heading.reason}
	switch {
	case e.kind == "":
		return e, errors.New("the test has no reason above it")
	case e.kind == leftOut && e.variant+e.symptom != "":
		return e, errors.New("a test is left out as a whole, and has no message")
	case e.kind != leftOut && e.symptom == "":
		return e, errors.New("the test lacks a part of the failure's message")
	}
	return e, nil
}

func (e expectation) overlaps(other expectation) bool {
	return e.covers(result{class: other.class, method: other.method, variant: other.variant}) ||
		other.covers(result{class: e.class, method: e.method, variant: e.variant})
}
