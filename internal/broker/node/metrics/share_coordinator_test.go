// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"fmt"
	"testing"
	"time"
)

func TestShareCoordinatorWrites(t *testing.T) {
	c, began := NewShareCoordinator(nil), time.Now()
	for _, ms := range []time.Duration{1, 2, 6} {
		c.Wrote(began, ms*time.Millisecond)
	}
	for i, want := range []string{"[3 0.1 3 6]", "[3 0.1 3 6]", "[3 0 NaN NaN]"} {
		if got := fmt.Sprint(c.writes(began.Add(time.Duration(i) * lately))); got != want {
			t.Errorf("after %d windows: %s, want %s", i, got, want)
		}
	}
}
