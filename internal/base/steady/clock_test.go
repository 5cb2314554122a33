// SPDX-License-Identifier: Apache-2.0

package steady

import (
	"testing"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/clockstep"
)

const year = 365 * 24 * time.Hour

func TestAMajorityOfTheControllersBoundsExpiryAndStamps(t *testing.T) {
	t.Parallel()
	const unknown = time.Duration(-1)
	type rounds = [][]time.Duration
	// All durations are differences from the true time.
	for _, c := range []struct {
		name          string
		own           time.Duration
		voters        int
		answers       rounds
		expiry, stamp time.Duration
	}{
		{"before any answer", 0, 3, nil, unknown, 0},
		{"only a minority answers", year, 3, rounds{{year}}, unknown, year},
		{"half of four answer", 0, 4, rounds{{0, 0}}, unknown, 0},
		{"this node is ahead", year, 3, rounds{{year, 0, 0}}, 0, year},
		{"this node is behind", -year, 3, rounds{{-year, 0, 0}}, -year, 0},
		{"this node is slightly behind", -Agreement, 3, rounds{{-Agreement, 0, 0}}, -Agreement, -Agreement},
		{"one is ahead and one behind", 0, 3, rounds{{0, year, -year}}, 0, 0},
		{"two of four are ahead", year, 4, rounds{{year, year, 0, 0}}, 0, year},
		{"two of five are ahead", year, 5, rounds{{year, year, 0, 0, 0}}, 0, year},
		{"all others are ahead", 0, 3, rounds{{0, year, year}}, 0, year},
		{"the others are corrected", 0, 3, rounds{{0, year, year}, {0, 0}}, 0, 0},
		{"ahead, and one has never answered", year, 3, rounds{{year, 0}}, 0, year},
		{"behind, and one has never answered", -year, 3, rounds{{-year, 0}}, -year, 0},
		{"another is ahead while the third restarts", 0, 3, rounds{{0, 0, year}, {0, year}}, 0, 0},
		{"another is behind while the third restarts", 0, 3, rounds{{0, 0, -year}, {0, -year}}, 0, 0},
		{"ahead and cut off", year, 3, rounds{{year, 0, 0}, {year}, {year}}, 0, year},
		{"two controllers", year, 2, rounds{{year, 0}}, year, year},
	} {
		truth := time.Now()
		clock := New(clockstep.By(truth, c.own), 0)
		for _, round := range c.answers {
			var answers []time.Time
			for _, ahead := range round {
				answers = append(answers, truth.Add(ahead).Round(0))
			}
			clock.Observe(clockstep.By(truth, c.own), c.voters, answers)
			truth = truth.Add(time.Hour)
		}

		now := clockstep.By(truth, c.own)
		want := Time{reached: truth.Add(c.expiry).UnixMilli(), stamp: truth.Add(c.stamp).UnixMilli()}
		if c.expiry == unknown {
			want.reached = 0
		}
		assert.Equal(t, c.name+": the reading", clock.Read(now), want)
		assert.Equal(t, c.name+": the stamp", clock.Stamp(now).UnixMilli(), want.stamp)
		assert.Equal(t, c.name+": it is settled", clock.Read(now).IsSettled(), c.expiry == c.stamp)
	}
}

func TestOnlyTheRetentionOfLogsHoldsAStepForLonger(t *testing.T) {
	t.Parallel()
	for configured, want := range map[time.Duration]time.Duration{time.Second: Hold, time.Hour: time.Hour} {
		began := time.Now()
		clock := New(began, configured)
		clock.Observe(began, 1, nil)
		for _, after := range []time.Duration{0, want - time.Second, want} {
			now := clockstep.By(began.Add(after), year)
			assert.Equal(t, "the step counts after "+after.String(), clock.Read(now).Sub(began) > year, after >= Hold)
			assert.Equal(t, "the step counts for logs after "+after.String(), clock.ReadForRetention(now).Sub(began) > year, after == want)
		}
	}
}
