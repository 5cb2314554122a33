// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

func TestClocksThatDifferByOverAnHourAreAProblemThatAllowsRestarts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name        string
		offset      time.Duration
		controllers map[int32]int64
		want        Severity
	}{
		{"five seconds", 5 * time.Second, nil, ""},
		{"an hour", time.Hour, nil, Warning},
		{"further ahead", time.Hour + time.Second, nil, Problem},
		{"further behind", -time.Hour - time.Second, nil, Problem},
		{"a dedicated controller", 0, map[int32]int64{9: -3601}, Problem},
		{"an outdated report about other brokers", 0, map[int32]int64{1: 3601, 3: 3601}, ""},
	} {
		brokers := []Broker{{ID: 1}, {ID: 2, ClockOffset: c.offset}, {ID: 3}}
		brokers[1].ControllersAhead = c.controllers
		var found Cause
		if causes := clockCauses(brokers); len(causes) > 0 {
			found = causes[0]
		}
		assert.Equal(t, c.name+": the severity", found.Severity, c.want)
		assert.Equal(t, c.name+": doctor fails", found.IsClusterProblem(), c.want == Problem)
		assert.Equal(t, c.name+": restarts must wait", found.IsUnhealthy(), false)
	}
}
