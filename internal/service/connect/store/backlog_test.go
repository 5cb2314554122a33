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
		"another age":          {BacklogSample{at + 59_000, 0}, false},
		"a minute later":       {BacklogSample{at + 60_000, 5}, true},
		"a much older record":  {BacklogSample{at + 2000, 500_000}, true},
		"an unknown age":       {BacklogSample{at + 1, -1}, true},
		"the clock went back":  {BacklogSample{at - 1, 5}, true},
		"the task has stopped": {BacklogSample{}, true},
	} {
		assert.Equal(t, name, c.next.Following(last) != last, c.isRenewed)
	}
}
