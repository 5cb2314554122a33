// SPDX-License-Identifier: Apache-2.0

package span

import (
	"math"
	"testing"
	"time"
)

func TestOf(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		n    int64
		unit time.Duration
		want time.Duration
	}{
		{0, time.Hour, 0},
		{-1, time.Millisecond, -time.Millisecond},
		{9223372036854, time.Millisecond, 9223372036854 * time.Millisecond},
		{9223372036855, time.Millisecond, Forever},
		{math.MaxInt64, time.Millisecond, Forever},
		{math.MinInt64, time.Millisecond, -Forever},
		{math.MaxInt32, time.Hour, Forever},
		{math.MaxInt64, time.Nanosecond, Forever},
	} {
		if got := Of(c.n, c.unit); got != c.want {
			t.Errorf("%d * %v = %v, want %v", c.n, c.unit, got, c.want)
		}
	}
}

func TestAdd(t *testing.T) {
	t.Parallel()
	for _, c := range [][3]int64{
		{1, 2, 3},
		{math.MaxInt64, 1, math.MaxInt64},
		{1, math.MaxInt64, math.MaxInt64},
		{math.MinInt64, -1, math.MinInt64},
		{math.MaxInt64, math.MinInt64, -1},
		{math.MinInt64, math.MinInt64, math.MinInt64},
	} {
		if got := Add(c[0], c[1]); got != c[2] {
			t.Errorf("%d + %d = %d, want %d", c[0], c[1], got, c[2])
		}
	}
}
