// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestWhichStallsAreOverdue(t *testing.T) {
	began, copied := time.Unix(1, 0), meta.Pointer{End: 5}
	later := began.Add(time.Hour)
	for name, c := range map[string]struct {
		then Backlog
		want bool
	}{
		"a leader":                   {Backlog{Pointer: copied, Leads: true}, true},
		"a leader that has uploaded": {Backlog{Pointer: meta.Pointer{End: 6}, Leads: true}, false},
		"a new leader":               {Backlog{Pointer: copied, Leads: true, LeaderEpoch: 1}, false},
		"a follower":                 {Backlog{Pointer: copied}, false},
		"a follower without a copy":  {Backlog{LeaderEpoch: 1}, true},
	} {
		s := Stall{}.Observe(Backlog{Pointer: copied}, began).Observe(c.then, later)
		assert.Equal(t, name, s.Overdue(later, time.Hour), c.want)
	}
}

func TestPermitNeverPassesTheEndOfAPoint(t *testing.T) {
	var s Stall
	for _, step := range []struct {
		name       string
		backlog    Backlog
		point      int64
		unfinished bool
		want       int64
	}{
		{"no point is being taken", Backlog{Stable: 10}, 1, false, 10},
		{"a point has begun", Backlog{Stable: 20}, 2, true, 10},
		{"it lasts", Backlog{Stable: 30}, 2, true, 10},
		{"the next follows without a pause", Backlog{Stable: 40}, 3, true, 20},
		{"the log was truncated", Backlog{Stable: 15, Truncations: 1}, 4, true, 0},
	} {
		s = s.Observe(step.backlog, time.Unix(1, 0)).Advance(step.point, step.unfinished)
		assert.Equal(t, step.name, s.Permitted, step.want)
	}
}
