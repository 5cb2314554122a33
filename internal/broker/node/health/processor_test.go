// SPDX-License-Identifier: Apache-2.0

package health

import (
	"slices"
	"testing"
	"time"
)

func TestStarvationMustLast(t *testing.T) {
	t.Parallel()
	repeated := func(n int, late ...time.Duration) []time.Duration { return slices.Repeat(late, n) }
	for _, c := range []struct {
		name  string
		ticks []time.Duration
		want  bool
	}{
		{"a busy machine", repeated(100, 200*ms), false},
		{"one long pause", repeated(1, time.Hour), false},
		{"a pause every five seconds", repeated(100, append(repeated(9, ms), time.Second)...), false},
		{"a tiny quota", repeated(7, 400*ms), true},
		{"some ticks are in time", repeated(10, 900*ms, ms), true},
		{"the quota was raised", append(repeated(20, time.Second), repeated(12, ms)...), false},
	} {
		var p processor
		for _, late := range c.ticks {
			p.observe(late)
		}
		if _, got := p.condition(1); got != c.want {
			t.Errorf("%s: starved %v, want %v", c.name, got, c.want)
		}
	}
}
