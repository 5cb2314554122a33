// SPDX-License-Identifier: Apache-2.0

package diagnosis

import (
	"testing"
	"time"

	"gregor/internal/diagnose/rebalance"
)

func beside(other Progress) func(*Facts) {
	return func(f *Facts) { f.Owner = []Progress{other} }
}

// uncommitted takes the age of the first record that was written after the member had got the partition.
func uncommitted(age time.Duration, others ...Progress) func(*Facts) {
	return func(f *Facts) { f.Uncommitted, f.Lag, f.Age, f.Owner = true, Unknown, age, others }
}

func TestLag(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ committed, start, end, want int64 }{
		"committed":                  {7, 2, 10, 3},
		"committed beyond the end":   {12, 2, 10, 0},
		"nothing committed":          {Unknown, 2, 10, Unknown},
		"nothing committed or to do": {Unknown, 10, 10, 0},
		"no leader":                  {7, Unknown, Unknown, Unknown},
		"nothing known":              {Unknown, Unknown, Unknown, Unknown},
	} {
		if got := Lag(c.committed, c.start, c.end); got != c.want {
			t.Errorf("%s: lag %d, want %d", name, got, c.want)
		}
	}
}

func TestPace(t *testing.T) {
	t.Parallel()
	a := Activity{
		Advanced: map[string]map[int32]int64{"t": {0: 9000, 1: 9000, 2: 1000, 3: 9000}},
		Previous: map[string]map[int32]int64{"t": {0: 7000, 1: 0, 2: 500}},
	}
	if got := a.Pace("t", 1); got != 0 {
		t.Errorf("pace of a first commit without a rebalance = %v, want 0", got)
	}
	a.Rebalances = []rebalance.Report{{Ended: time.UnixMilli(4000)}}
	for partition, want := range []time.Duration{2 * time.Second, 5 * time.Second, 0, 0} {
		if got := a.Pace("t", int32(partition)); got != want {
			t.Errorf("pace in partition %d = %v, want %v", partition, got, want)
		}
	}
}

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

		"its member works on another backlog": {beside(Progress{Idle: short, Age: long, HasLag: true}), Slow},
		"its member has just finished one":    {beside(Progress{Idle: short, Age: long}), Slow},
		"its member finished one long ago":    {beside(Progress{Idle: time.Minute, Age: long}), Stuck},
		"paused beside one without lag":       {beside(Progress{Idle: short, Age: 2 * short}), Stuck},
		"paused beside one that keeps up":     {beside(Progress{Idle: 4 * short, Age: 4 * short, HasLag: true}), Stuck},
		"paused beside a quiet one":           {beside(Progress{Idle: 20 * short, Age: 21 * short}), Stuck},
		"its member stands still everywhere":  {beside(Progress{Idle: long, Age: long, HasLag: true}), Stuck},
		"the other records cannot be read":    {beside(Progress{Idle: short, Age: Unknown, HasLag: true}), Behind},
		"within a long poll":                  {func(f *Facts) { f.Idle, f.Pace = 45*short, 50*short }, Slow},
		"overdue after a long poll":           {func(f *Facts) { f.Idle, f.Pace = 101*short, 50*short }, Stuck},
		"beyond max.poll.interval.ms":         {func(f *Facts) { f.Idle, f.Pace = 6*time.Minute, long }, Stuck},
		"rare commits in a quiet partition":   {func(f *Facts) { f.Idle, f.Age, f.Pace = 45*short, 44*short, long }, Stuck},
		"the cluster cannot store offsets":    {func(f *Facts) { f.CommitsMayFail = true }, Behind},

		"new, and waiting at the end":      {uncommitted(Unknown), Uncommitted},
		"a member that never commits":      {uncommitted(long), Uncommitted},
		"old records skipped in one":       {uncommitted(Unknown, Progress{Idle: short, Age: short}), Uncommitted},
		"a fresh record before its commit": {uncommitted(short, Progress{Idle: short, Age: short}), Uncommitted},
		"only an earlier member committed": {uncommitted(long, Progress{Idle: 2 * long}), Uncommitted},
		"not yet reached by a slow member": {uncommitted(long, Progress{Idle: short, Age: long, HasLag: true}), Slow},
		"paused before its first commit":   {uncommitted(long, Progress{Idle: short, Age: short}), Stuck},
	} {
		f := Facts{Lag: 10, Position: 10, Next: 10, Stable: 20, End: 20, Age: long, Idle: long, Settled: long, Assigned: true}
		c.change(&f)
		if got, why := Judge(f, tolerance); got != c.want || (why == "") != (got == OK) {
			t.Errorf("%s: %s (%s), want %s", name, got, why, c.want)
		}
	}
}

func TestDeletedRecordsAndLeftTopics(t *testing.T) {
	const long = time.Hour
	for name, c := range map[string]struct {
		facts Facts
		want  Verdict
	}{
		"all records are deleted":    {Facts{Lag: 890, Next: 900, End: 900, Missed: Missed(10, 900)}, Overtaken},
		"only a marker is deleted":   {Facts{Lag: 1, Next: 900, End: 900, Missed: Missed(899, 900)}, OK},
		"there is no offset":         {Facts{Next: 900, End: 900, Missed: Missed(Unknown, 900)}, OK},
		"stuck and overtaken":        {Facts{Lag: 9, Stable: 9, End: 9, Age: long, Idle: long, Settled: long, Assigned: true, Missed: 5}, Stuck},
		"the topic was left":         {Facts{Lag: 9, End: 9, Age: long, Idle: long, Left: true, Missed: 5}, Unsubscribed},
		"a member commits there yet": {Facts{Lag: 9, End: 9, Settled: long, Left: true}, OK},
	} {
		if got, _ := Judge(c.facts, time.Minute); got != c.want {
			t.Errorf("%s: verdict = %s, want %s", name, got, c.want)
		}
	}
}

func TestOffsetAboveTheHighWatermark(t *testing.T) {
	const committed = 100
	for name, c := range map[string]struct {
		logEnds map[int32]int64
		inSync  []int32
		left    bool
		want    Verdict
	}{
		"no replica has it":                   {map[int32]int64{1: 99, 2: 90}, []int32{1, 2}, false, BeyondEnd},
		"a replica out of sync is down":       {map[int32]int64{1: 90}, []int32{1}, false, BeyondEnd},
		"the leader was replaced":             {map[int32]int64{1: 90, 2: 100}, []int32{1, 2}, false, Unavailable},
		"so was the list of in-sync replicas": {map[int32]int64{1: 90, 2: 120}, []int32{1}, false, Unavailable},
		"the new leader does not answer":      {map[int32]int64{1: 90}, []int32{1, 2}, false, Unavailable},
		"the new leader's disk has failed":    {map[int32]int64{1: 90, 2: Unknown}, []int32{1, 2}, false, Unavailable},
		"the replicas are not known":          {nil, nil, false, Unavailable},
		"the group has left the topic":        {map[int32]int64{1: 90}, []int32{1}, true, Unsubscribed},
	} {
		f := Facts{Position: committed, Next: 90, End: 90, Idle: Unknown, Left: c.left, Excess: Excess(committed, c.logEnds, c.inSync)}
		if got, _ := Judge(f, time.Minute); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
