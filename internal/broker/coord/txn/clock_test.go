// SPDX-License-Identifier: Apache-2.0

package txn

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/clockstep"
)

func TestIDsExpireOnlyAfterALastingStepOfTheClock(t *testing.T) {
	t.Parallel()
	const year = 365 * 24 * time.Hour
	r := newRig(t)
	r.now = time.Now()
	r.cfg.Clock = steady.Alone(r.now)
	r.s = New(&r.cfg)
	r.carry(0, r.s.Loaded(r.now))
	r.mustInit("a")

	truth := r.now
	for check, c := range []struct {
		ahead time.Duration
		known bool
	}{{year, true}, {0, true}, {year, true}, {year, false}} {
		truth = truth.Add(r.cfg.ExpirationCheck)
		r.now = clockstep.By(truth, c.ahead)
		r.carry(0, r.s.Tick(r.now))
		assert.Equal(t, fmt.Sprint("the id is known after check ", check), r.s.Describe("a") != nil, c.known)
	}
}
