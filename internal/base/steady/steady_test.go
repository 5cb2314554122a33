// SPDX-License-Identifier: Apache-2.0

package steady

import (
	"testing"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/clockstep"
)

func TestOnlyLastingStepsForwardsAreFollowed(t *testing.T) {
	t.Parallel()
	truth := time.Now()
	reading := truth
	now := Now(func() time.Time { return reading })

	for _, c := range []struct {
		name               string
		after, ahead, want time.Duration
	}{
		{"a right clock", time.Minute, 0, 0},
		{"a step", time.Second, year, 0},
		{"19 s later", 19 * time.Second, year, 0},
		{"set right again, and read much later", time.Hour, 0, 0},
		{"another step", time.Second, year, 0},
		{"just before it has lasted", Hold - time.Second, year, 0},
		{"a second step when the first has lasted", time.Second, 2 * year, year},
		{"both have lasted", Hold, 2 * year, 2 * year},
		{"a step backwards", time.Second, -year, -year},
	} {
		truth = truth.Add(c.after)
		reading = clockstep.By(truth, c.ahead)
		got := now()
		assert.Equal(t, c.name+": ahead by", got.Round(0).Sub(truth), c.want)
		assert.Equal(t, c.name+": monotonic difference", got.Sub(truth), 0)
	}
}
