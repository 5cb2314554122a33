// SPDX-License-Identifier: Apache-2.0

package group

import (
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/clockstep"
)

func TestOffsetsExpireOnlyAfterALastingStepOfTheClock(t *testing.T) {
	t.Parallel()
	const year = 365 * 24 * time.Hour
	r := newRig(t)
	r.now, r.cfg.RetentionCheck = time.Now(), time.Second
	r.cfg.Clock = steady.Alone(r.now)
	r.s = New(&r.cfg)
	r.carry(0, r.s.Loaded(r.now))
	r.commitOffset("g", "", -1, "t", 0, 1)

	truth := r.now
	for _, c := range []struct {
		name           string
		ahead, lasting time.Duration
		want           int64
	}{
		{"19 s ahead", year, 19 * time.Second, 1},
		{"right again", 0, 10 * time.Minute, 1},
		{"ahead for good", year, steady.Hold + time.Second, -1},
	} {
		for range c.lasting / time.Second {
			truth = truth.Add(time.Second)
			r.now = clockstep.By(truth, c.ahead)
			r.carry(0, r.s.Tick(r.now))
		}
		assert.Equal(t, "the offset after "+c.name, r.fetch(Committed, "g", "t", 0), c.want)
	}
}
