// SPDX-License-Identifier: Apache-2.0

package task

import (
	"testing"
	"time"
)

func TestWindowFollowsLatencyButNotStalls(t *testing.T) {
	var w window
	for _, c := range []struct {
		batches int
		took    time.Duration
		want    int64
	}{{5, time.Second, minWindow}, {32, 10 * time.Millisecond, 1000 << 10}, {32, time.Second, maxWindow}, {1, time.Millisecond, minWindow}} {
		for range c.batches {
			w.observe(c.took)
		}
		if w.size() != c.want {
			t.Errorf("%v: %d", c, w.size())
		}
	}
}
