// SPDX-License-Identifier: Apache-2.0

package process

import (
	"runtime"
	"sync"
	"testing"

	"gregor/internal/testing/assert"
)

// observedTest fails without failing the real test.
type observedTest struct {
	testing.TB
	failed, marked bool
}

func (t *observedTest) Fail()           { t.failed = true }
func (t *observedTest) Failed() bool    { return t.failed }
func (t *observedTest) Log(args ...any) { t.marked = args[0] == SetUpFailed }

func (t *observedTest) FailNow() {
	t.Fail()
	runtime.Goexit()
}

func TestOnlyASetUpThatEndsItsTestIsMarked(t *testing.T) {
	for _, c := range []struct {
		what string
		test func(testing.TB)
		want bool
	}{
		{"a set-up that fails", func(t testing.TB) { SetUp(t, t.FailNow) }, true},
		{"a failure after the set-up", func(t testing.TB) { SetUp(t, func() {}); t.FailNow() }, false},
		{"a finding before the set-up", func(t testing.TB) { t.Fail(); SetUp(t, t.FailNow) }, false},
		{"an error after which the test goes on", func(t testing.TB) { SetUp(t, t.Fail) }, false},
		{"a set-up that skips", func(t testing.TB) { SetUp(t, runtime.Goexit) }, false},
	} {
		observed := &observedTest{TB: t}
		var running sync.WaitGroup
		running.Go(func() { c.test(observed) })
		running.Wait()
		assert.Equal(t, "the mark after "+c.what, observed.marked, c.want)
	}
}
