// SPDX-License-Identifier: Apache-2.0

package partition

import "testing"

// The leader's log ends at 100, and it knows the high watermark 50. Broker 2 is in sync, and broker 3 is not.
func TestOnlyAnIntactMemberThatStandsStillLowersTheInheritedOffset(t *testing.T) {
	t.Parallel()
	twice := func(l *Leader, r Replica, end int64, life Incarnation) {
		for range 2 {
			l.Fetched(r, Position{end, end, life}, t0)
		}
	}
	first := Incarnation{BrokerEpoch: 1}
	for _, c := range []struct {
		name   string
		events func(l *Leader)
		want   int64
	}{
		{"a member asks twice", func(l *Leader) { twice(l, 2, 90, first) }, 90},
		{"it catches up later", func(l *Leader) { twice(l, 2, 90, first); twice(l, 2, 95, first) }, 90},
		{"a member advances", func(l *Leader) { fetched(l, 2, 80, 80, t0); fetched(l, 2, 90, 90, t0) }, 100},
		{"a replica that is not in sync", func(l *Leader) { twice(l, 3, 90, first) }, 100},
		{"a member below the high watermark", func(l *Leader) { twice(l, 2, 40, first) }, 100},
		{"a restart that the leader has not heard of", func(l *Leader) { twice(l, 2, 90, Incarnation{BrokerEpoch: 2}) }, 100},
		{"a restart", func(l *Leader) {
			l.SetBrokerEpoch(2, 2, t0)
			twice(l, 2, 90, Incarnation{BrokerEpoch: 2})
		}, 100},
		{"a truncation", func(l *Leader) {
			fetched(l, 2, 95, 60, t0)
			twice(l, 2, 90, Incarnation{BrokerEpoch: 1, Truncation: 1})
		}, 100},
		{"a marked member", func(l *Leader) {
			s := l.State()
			s.PartitionEpoch, s.Marked = s.PartitionEpoch+1, []Replica{2}
			l.Changed(s, t0)
			twice(l, 2, 90, first)
		}, 100},
	} {
		l := lead(t, Config{MinISR: 2, Durable: true}, 1, 2)
		l.SetBrokerEpoch(2, 1, t0)
		l.SetBrokerEpoch(3, 1, t0)
		c.events(l)
		if got := l.Inherited(); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}
