// SPDX-License-Identifier: Apache-2.0

package assert

import (
	"fmt"
	"io"
	"slices"
	"testing"
)

type recorder struct {
	testing.TB
	failures []string
}

func (r *recorder) Fatal(args ...any) { r.failures = append(r.failures, fmt.Sprint(args...)) }

func (r *recorder) Errorf(format string, args ...any) {
	r.failures = append(r.failures, fmt.Sprintf(format, args...))
}

func TestOnlyWrongValuesFail(t *testing.T) {
	r := &recorder{TB: t}
	NoError(r, nil)
	NoError(r, io.EOF)
	Equal(r, "ids", []int{1}, []int{Must(1, nil)})
	Equal(r, "ids", []int{1}, []int{2})

	if want := []string{"EOF", "ids = [1], want [2]"}; !slices.Equal(r.failures, want) {
		t.Errorf("failures = %q, want %q", r.failures, want)
	}
}

func TestMustPanics(t *testing.T) {
	defer func() {
		if got := recover(); got != io.EOF {
			t.Errorf("panic = %v, want EOF", got)
		}
	}()
	Must(1, io.EOF)
}

func TestResult(t *testing.T) {
	for _, c := range []struct {
		err      error
		want     string
		failures int
	}{
		{nil, "a", 0}, {nil, "b", 1}, {io.EOF, "a", 1}, {io.EOF, "error: EOF", 0}, {io.EOF, "error: b", 1}, {nil, "error: nil", 1},
	} {
		r := &recorder{TB: t}
		Result(r, "text", "a", c.err, c.want)
		if len(r.failures) != c.failures {
			t.Errorf("the result a, %v against %q gives the failures %q, want %d", c.err, c.want, r.failures, c.failures)
		}
	}
}
