// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"testing"
	"time"
)

func TestChecksExpire(t *testing.T) {
	t.Parallel()
	start := time.Unix(1000, 0)
	var c checkedSpans
	c.add(span{0, 10}, start)
	c.add(span{20, 30}, start.Add(checkGeneration-1))
	c.add(span{10, 15}, start.Add(checkGeneration+time.Second))
	for _, step := range []struct {
		name        string
		after       time.Duration
		asked, want span
	}{
		{"both generations count", CheckLifetime - 1, span{0, 40}, span{15, 20}},
		{"after the last span", CheckLifetime - 1, span{25, 40}, span{30, 40}},
		{"nothing is left to check", CheckLifetime - 1, span{5, 12}, span{12, 12}},
		{"the first generation has ended", CheckLifetime, span{0, 40}, span{0, 10}},
		{"the second has not", CheckLifetime, span{10, 40}, span{15, 40}},
		{"the second has ended", CheckLifetime + checkGeneration, span{10, 40}, span{10, 40}},
	} {
		if got := c.firstUnchecked(step.asked, start.Add(step.after)); got != step.want {
			t.Errorf("%s: unchecked part of %v = %v, want %v", step.name, step.asked, got, step.want)
		}
	}
}
