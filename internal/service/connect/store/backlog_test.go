// SPDX-License-Identifier: Apache-2.0

package store

import (
	"testing"

	"gregor/internal/testing/assert"
)

func TestBacklogSamplesAreRenewedEachMinute(t *testing.T) {
	const at = 1e12
	last := BacklogSample{At: at, Age: 5}
	for name, c := range map[string]struct {
		next      BacklogSample
		isRenewed bool
	}{
		"another age":          {BacklogSample{At: at + 59_000, Age: 0}, false},
		"a minute later":       {BacklogSample{At: at + 60_000, Age: 5}, true},
		"a much older record":  {BacklogSample{At: at + 2000, Age: 500_000}, true},
		"an unknown age":       {BacklogSample{At: at + 1, Age: -1}, true},
		"the clock went back":  {BacklogSample{At: at - 1, Age: 5}, true},
		"the task has stopped": {BacklogSample{}, true},
	} {
		assert.Equal(t, name, c.next.Following(last) != last, c.isRenewed)
	}
}
