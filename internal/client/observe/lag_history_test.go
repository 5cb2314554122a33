// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/diagnose/activity"
)

func TestLagHistory(t *testing.T) {
	h := &lagHistory{}
	var s *Snapshot
	g := &Group{}
	sample := func(second int64, topics ...TopicLag) {
		g.Topics = topics
		s = &Snapshot{At: time.Unix(1000+second, 0), Groups: []*Group{g}, lags: h}
		h.add(s)
	}
	expect := func(what, hidden string, want ...int64) {
		t.Helper()
		if got := s.LagHistory(g, func(topic string) bool { return topic != hidden }); !slices.Equal(got.Lags, want) {
			t.Errorf("%s: got %v, want %v", what, got.Lags, want)
		}
	}
	a, b := TopicLag{Topic: "a", Lag: 5}, TopicLag{Topic: "b", Lag: 100}
	sample(0, a)
	sample(2, TopicLag{Topic: "a", Lag: 6})
	sample(10, a, b)
	sample(40, a, b)
	sample(50, a, TopicLag{Topic: "b", unavailable: true})
	expect("a pause and a leader that is gone are gaps", "", 5, 105, Unknown, Unknown, 105, Unknown)
	expect("without a topic that may not be described", "b", 5, 5, Unknown, Unknown, 5, 5)
	sample(60)
	sample(70, a)
	expect("after a step without the group", "", 5, 5, Unknown, Unknown, 5, 5, Unknown, 5)

	for second := int64(80); second < 8000; second += 10 {
		sample(second, TopicLag{Topic: "a", Lag: second})
	}
	if changes := len(h.series[lagKey{topic: "a"}].changes); len(h.series) != 1 || changes != activity.Slots {
		t.Errorf("after two hours: %d series and %d changes, want 1 and %d", len(h.series), changes, activity.Slots)
	}
	sample(0, a)
	expect("after the clock was set back", "", 5)
}
