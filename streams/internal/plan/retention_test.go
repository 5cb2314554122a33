// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"math"
	"testing"

	"gregor/streams/internal/store"
)

func TestOnlyAHeldRetentionIsAppliedByTheLibrary(t *testing.T) {
	held := Retention(90_000_000).Held()
	if millis, ok := held.ByStreamTime(); !ok || millis != 90_000_000 || held.ByClock() {
		t.Errorf("%d gives %d, %v, want the retention from before", held, millis, ok)
	}
	for _, forEver := range []Retention{-1, retentionHold, math.MaxInt64} {
		if _, ok := forEver.ByStreamTime(); ok || forEver.ByClock() {
			t.Errorf("with retention.ms=%d, nobody may delete records", forEver)
		}
	}
}

func TestCompactionLagFollowsStreamTime(t *testing.T) {
	const day, now, usual = changelogMargin, 100 * changelogMargin, changelogMargin + 1000
	s := &Store{Layout: store.Layout{Kind: store.Versioned, Retention: 1000}}
	for name, c := range map[string]struct {
		current, want int64
		tasks         []TaskTime
	}{
		"live":                   {usual, usual, []TaskTime{{now - 5, true}}},
		"one task has a backlog": {usual, usual + 5*compactionStep, []TaskTime{{now, false}, {now - 3*day, true}}},
		"before a replay":        {usual, usual + 199*compactionStep, []TaskTime{{-1, true}}},
		"all tasks are idle":     {usual, usual + 5*compactionStep, []TaskTime{{now - 3*day, false}, {-1, false}}},
		"one task is idle":       {usual + compactionStep, usual, []TaskTime{{now, false}, {now - 3*day, false}}},
		"chosen by hand":         {usual + day, usual + day, []TaskTime{{now, false}}},
	} {
		if got := s.CompactionLag(c.current, now, c.tasks); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
