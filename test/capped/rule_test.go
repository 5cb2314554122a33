// SPDX-License-Identifier: Apache-2.0

package capped

import (
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

func TestTheRuleFindsGrowthBeyondTheNeed(t *testing.T) {
	small := cost{memory: 20 * mib, idle: 5 * time.Millisecond, request: 400 * time.Microsecond}
	most := need{bytes: 10_000, idle: time.Microsecond}.allowed(small, 9000)

	needed := cost{memory: small.memory + 90_000_000, idle: 14 * time.Millisecond, request: small.request}
	assert.Equal(t, "the excess of what the job needs", needed.excess(most), nil)
	tenfold := cost{memory: 10 * small.memory, idle: 10 * small.idle, request: 10 * small.request}
	assert.Equal(t, "the excess of ten times the cost", tenfold.excess(most), []string{"memory", "idle CPU time", "CPU time for a request"})
}

func TestLevelsOffTellsALeakFromWarmingUp(t *testing.T) {
	for _, c := range []struct {
		name    string
		samples []int64
		want    bool
	}{
		{"warming up", []int64{10, 50, 90, 100, 101, 100, 102, 101, 100}, true},
		{"a peak at a fault", []int64{100, 100, 100, 100, 20, 100, 100, 300, 100}, true},
		{"a leak", []int64{100, 104, 108, 112, 116, 120, 124, 128, 132}, false},
		{"too few samples", []int64{1, 1}, false},
	} {
		_, _, got := levelsOff(c.samples, 2)
		assert.Equal(t, c.name, got, c.want)
	}
}
