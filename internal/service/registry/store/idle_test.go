// SPDX-License-Identifier: Apache-2.0

package store

import (
	"testing"

	"gregor/internal/service/registry/subjects"
)

func TestPollsSkipOnlyATopicThatNeverExisted(t *testing.T) {
	t.Parallel()
	missing, present := func(string) bool { return true }, func(string) bool { return false }
	empty := subjects.NewState("")
	for name, c := range map[string]struct {
		lacks func(string) bool
		state *subjects.State
		next  int64
		want  bool
	}{
		"there is no topic yet": {missing, empty, 0, true},
		"the first poll":        {missing, nil, 0, false},
		"the topic was deleted": {missing, empty, 3, false},
		"the topic was created": {present, empty, 0, false},
		"outside of a node":     {nil, empty, 0, false},
	} {
		r := &Reader{config: Config{LacksTopic: c.lacks}, next: c.next}
		r.snapshot.Store(&snapshot{state: c.state})
		if got := r.awaitsTopic(); got != c.want {
			t.Errorf("%s: poll skipped = %v, want %v", name, got, c.want)
		}
	}
}
