// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"
	"time"
)

func TestRetentionClockIgnoresShortSteps(t *testing.T) {
	t.Parallel()
	const year = 365 * 24 * time.Hour
	began := time.UnixMilli(simNow)
	var clock retentionClock
	for i, round := range []struct {
		name         string
		offset, want time.Duration // from the true time
	}{
		{"the first reading", 0, 0},
		{"ahead for one round", year, 0},
		{"right again", 0, 0},
		{"ahead again", year, 0},
		{"ahead for a second round", year, year},
		{"behind", -year, -year},
	} {
		uptime := time.Duration(i) * time.Minute
		now := began.Add(uptime)
		if got := clock.read(now.Add(round.offset), uptime).Sub(now); got != round.want {
			t.Errorf("%s: retention is %v ahead, want %v", round.name, got, round.want)
		}
	}
}
