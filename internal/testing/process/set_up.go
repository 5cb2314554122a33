// SPDX-License-Identifier: Apache-2.0

package process

import "testing"

// SetUpFailed is the line by which internal/testing/report knows that a test may run once more.
const SetUpFailed = "the test has failed in its set-up, before it checked anything"

// SetUp runs steps that only prepare a test, such as the first start of a cluster with empty directories. If they end
// the test, the suites run it once more, alone, unless a program has failed for another reason than a port that is taken.
// A start after a fault, or on stored data, is a check and no set-up.
func SetUp(t testing.TB, steps func()) {
	t.Helper()
	failedBefore, returned := t.Failed(), false
	defer func() {
		if !returned && !failedBefore && t.Failed() {
			t.Log(SetUpFailed)
		}
	}()

	steps()
	returned = true
}
