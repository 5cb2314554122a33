// SPDX-License-Identifier: Apache-2.0

// Package assert has the few checks that most tests need.
package assert

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// NoError ends the test if err is not nil.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Must returns the result of a call that prepares a test, and panics on its error. It cannot take the test as well,
// because Go passes several results only as the sole argument.
func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Equal fails the test, and lets it continue, unless the values are deeply equal.
func Equal[T any](t testing.TB, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s = %+v, want %+v", what, got, want)
	}
}

// Result fails the test unless got is want. A want of the form "error: TEXT" asks for an error that contains TEXT.
func Result(t testing.TB, what, got string, err error, want string) {
	t.Helper()
	matches := err == nil && got == want
	if part, wantsError := strings.CutPrefix(want, "error: "); wantsError {
		matches = strings.Contains(fmt.Sprint(err), part) && err != nil
	}
	if !matches {
		t.Errorf("%s = %q, %v; want %q", what, got, err, want)
	}
}
