// SPDX-License-Identifier: Apache-2.0

package diagnosis

import (
	"testing"
	"time"
)

func TestJudge(t *testing.T) {
	t.Parallel()
	const tolerance, short, long = 30 * time.Second, time.Second, time.Hour
	for name, c := range map[string]struct {
		change func(*Facts)
		want   Verdict
	}{
		"no progress":                       {func(*Facts) {}, Stuck},
		"no lag":                            {func(f *Facts) { f.Lag = 0 }, OK},
		"no leader":                         {func(f *Facts) { f.Lag, f.End = Unknown, Unknown }, Unavailable},
		"only a marker is left":             {func(f *Facts) { f.Next = f.End }, OK},
		"first record after a quiet hour":   {func(f *Facts) { f.Age = short }, OK},
		"the same, and it cannot be read":   {func(f *Facts) { f.Age, f.Next = Unknown, Unknown }, Behind},
		"progress":                          {func(f *Facts) { f.Idle = short }, Slow},
		"no member":                         {func(f *Facts) { f.Assigned = false }, Unassigned},
		"commits without membership":        {func(f *Facts) { f.Assigned, f.Idle = false, short }, Slow},
		"between two owners":                {func(f *Facts) { f.Assigned, f.Rebalancing = false, true }, Rebalancing},
		"stopped during a rebalance":        {func(f *Facts) { f.Rebalancing = true }, Rebalancing},
		"working during a rebalance":        {func(f *Facts) { f.Rebalancing, f.Idle = true, short }, Slow},
		"just started":                      {func(f *Facts) { f.Settled = short }, Rebalancing},
		"at an open transaction":            {func(f *Facts) { f.Stable = 10 }, Transaction},
		"at a marker before it":             {func(f *Facts) { f.Stable, f.Next = 11, 11 }, Transaction},
		"at a young transaction":            {func(f *Facts) { f.Stable, f.Age = 10, short }, OK},
		"before an open transaction":        {func(f *Facts) { f.Stable = 15 }, Stuck},
		"beyond it, with read_uncommitted":  {func(f *Facts) { f.Stable = 5 }, Stuck},
		"watched briefly, without progress": {func(f *Facts) { f.Idle = Watched(Unknown, short, tolerance, 0) }, Behind},
		"watched long, without progress":    {func(f *Facts) { f.Idle = Watched(Unknown, long, tolerance, 0) }, Stuck},
		"watched, with progress":            {func(f *Facts) { f.Idle = Watched(Unknown, long, tolerance, 1) }, Slow},
	} {
		f := Facts{Lag: 10, Position: 10, Next: 10, Stable: 20, End: 20, Age: long, Idle: long, Settled: long, Assigned: true}
		c.change(&f)
		if got, why := Judge(f, tolerance); got != c.want || (why == "") != (got == OK) {
			t.Errorf("%s: %s (%s), want %s", name, got, why, c.want)
		}
	}
}
