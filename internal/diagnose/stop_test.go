// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

func TestWhatAStopDoesToAPartition(t *testing.T) {
	t.Parallel()
	type ids = []int32
	const down = 9
	avoidable, unavoidable := Stop{Avoidable: 1}, Stop{Unavoidable: 1}
	for _, c := range []struct {
		name                  string
		replicas, isr, adding ids
		minimum               int
		want                  Stop
	}{
		{"three replicas", ids{0, 1, 2}, ids{0, 1, 2}, nil, 2, Stop{}},
		{"another is behind", ids{0, 1, 2}, ids{0, 1}, nil, 2, avoidable},
		{"another is down and still in sync", ids{0, 1, down}, ids{0, 1, down}, nil, 2, avoidable},
		{"this one is behind", ids{0, 1, 2}, ids{1}, nil, 2, Stop{}},
		{"one replica", ids{0}, ids{0}, nil, 2, unavoidable},
		{"as many replicas as the minimum", ids{0, 1}, ids{0, 1}, nil, 2, unavoidable},
		{"the last of two would go offline", ids{0, 1}, ids{0}, nil, 2, avoidable},
		{"one replica is being copied", ids{0, 1, 2}, ids{0}, ids{1, 2}, 2, avoidable},
		{"one copy is complete", ids{0, 1, 2}, ids{0, 1}, ids{1, 2}, 2, Stop{}},
		{"an unknown minimum", ids{0, 1}, ids{0, 1}, nil, 0, Stop{Unknown: 1}},
		{"one replica and an unknown minimum", ids{0}, ids{0}, nil, 0, unavoidable},
	} {
		p := StopPartition{Replicas: c.replicas, ISR: c.isr, Adding: c.adding, MinInSync: c.minimum}
		inService := func(id int32) bool { return id != down }
		got := Stops(StopFacts{Nodes: ids{0}, Partitions: slices.Values([]StopPartition{p}), InService: inService})
		assert.Equal(t, c.name, got, []Stop{c.want})
		assert.Equal(t, c.name+": must wait", got[0].MustWait(), c.want == avoidable)
	}
}

func TestWhatAStopDoesToTheQuorum(t *testing.T) {
	t.Parallel()
	type ids = []int32
	for _, c := range []struct {
		name     string
		quorum   StopQuorum
		mustWait bool
		text     string
	}{
		{"three voters", StopQuorum{Voters: ids{0, 1, 2}, CaughtUp: ids{0, 1, 2}}, false, "no partition would go offline"},
		{"another is behind", StopQuorum{Voters: ids{0, 1, 2}, CaughtUp: ids{0, 1}}, true, "another voter is down or behind"},
		{"one of five is behind", StopQuorum{Voters: ids{0, 1, 2, 3, 4}, CaughtUp: ids{0, 1, 2, 3}}, false, "no partition would go offline"},
		{"the only voter", StopQuorum{Voters: ids{0}, CaughtUp: ids{0}}, false, "fewer than three voters"},
		{"two voters", StopQuorum{Voters: ids{0, 1}, CaughtUp: ids{0, 1}}, false, "fewer than three voters"},
		{"the third is being replaced", StopQuorum{Voters: ids{0, 1}, CaughtUp: ids{0, 1}, Intended: 3}, true, "would lose their majority"},
		{"no voter", StopQuorum{Voters: ids{1, 2, 3}, CaughtUp: ids{1, 2}}, false, "no partition would go offline"},
		{"no controller", StopQuorum{Leaderless: true}, true, "No controller is active"},
	} {
		stop := Stops(StopFacts{Nodes: ids{0}, Partitions: slices.Values([]StopPartition{}), Quorum: c.quorum})[0]
		if stop.MustWait() != c.mustWait || !strings.Contains(stop.String(), c.text) {
			t.Errorf("%s: must wait %v, %q; want %v and %q", c.name, stop.MustWait(), stop, c.mustWait, c.text)
		}
	}
}

// No broker's session tells of a node that is only a controller.
func TestASilentVoterDoesNotCountForAStop(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	for _, c := range []struct {
		name          string
		second, third time.Duration // how long the leader has not heard from these voters
		caughtUp      []int32
	}{
		{"both answer", 0, time.Second, []int32{1, 2, 3}},
		{"one has stopped", 0, 3 * time.Second, []int32{1, 2}},
		{"heartbeats are rare", 5 * time.Second, 5 * time.Second, []int32{1, 2, 3}},
		{"both have stopped", 11 * time.Second, 11 * time.Second, []int32{1}},
	} {
		q := Quorum{Leader: 1, Voters: []Replica{
			{ID: 1, LastFetch: now}, {ID: 2, LastFetch: now.Add(-c.second)}, {ID: 3, LastFetch: now.Add(-c.third)},
		}}
		assert.Equal(t, c.name, q.ForStops(now, func(int32) bool { return false }).CaughtUp, c.caughtUp)
	}
}

func TestAStopNamesBothCounts(t *testing.T) {
	t.Parallel()
	assert.Equal(t, "the answer", Stop{Node: 2, Avoidable: 1, Unavoidable: 32}.String(),
		"Without node 2, 33 partitions would go offline or below min.insync.replicas: 1 whose replicas are down or behind, and 32 with too few replicas.")
}
