// SPDX-License-Identifier: Apache-2.0

package share

import "testing"

func TestUnfinishedBelow(t *testing.T) {
	done := func(first, last int64) Batch { return Batch{First: first, Last: last, State: acknowledged, Count: 1} }
	for name, c := range map[string]struct {
		start     int64
		batches   []Batch
		end, want int64
	}{
		"no start is chosen":                {-1, nil, 50, 0},
		"the group is ahead":                {60, nil, 50, 0},
		"the group is behind":               {20, nil, 200, 180},
		"one offset may be a marker":        {49, nil, 50, 0},
		"one job that later ones passed":    {10, []Batch{done(11, 999)}, 500, 1},
		"finished jobs beyond the end":      {10, []Batch{done(12, 13), done(60, 70)}, 50, 38},
		"released and archiving jobs count": {10, []Batch{{10, 11, 0, 1}, {12, 12, 3, 5}, {13, 19, archived, 5}}, 20, 3},
	} {
		s := New(Config{})
		s.entries[testKey] = &entry{Value: Value{State: State{Start: c.start, Batches: c.batches}}}
		if got := s.UnfinishedBelow(testKey, c.end); got != c.want {
			t.Errorf("%s: got %d unfinished offsets, want %d", name, got, c.want)
		}
	}
}
