// SPDX-License-Identifier: Apache-2.0

package balance

import (
	"fmt"
	"testing"
)

func TestElectionsCountTheRealLeaders(t *testing.T) {
	for _, c := range []struct {
		name            string
		leader          int32
		outOfSync, move []int32
		keep            bool
		want            string // leaders of the brokers 1 to 3 before and after, and the elections
	}{
		{name: "preferred", leader: 1, want: "[1 0 0] [1 0 0] []"},
		{name: "after a restart", leader: 2, want: "[0 1 0] [1 0 0] [{t 0 2 1}]"},
		{name: "first replica behind", leader: 2, outOfSync: []int32{1}, want: "[0 1 0] [0 1 0] []"},
		{name: "of another topic", leader: 2, keep: true, want: "[0 1 0] [0 1 0] []"},
		{name: "no leader", leader: -1, want: "[0 0 0] [0 0 0] []"},
		{name: "moved", leader: 2, move: []int32{3, 2}, want: "[0 1 0] [0 0 1] []"},
		{name: "moved with its first replica behind", leader: 2, outOfSync: []int32{1}, move: []int32{1, 3, 2}, want: "[0 1 0] [0 1 0] []"},
		{name: "moved off its leader", leader: 2, outOfSync: []int32{1}, move: []int32{1, 3}, want: "[0 1 0] [0 0 1] []"},
	} {
		shares := []Share{{Broker: 1}, {Broker: 2}, {Broker: 3}}
		p := Plan{Before: shares, After: shares}
		if c.move != nil {
			p.Moves = []Move{{Topic: "t", To: c.move}}
		}
		p.AddElections([]Leadership{{Partition{Topic: "t", Replicas: []int32{1, 2}, OutOfSync: c.outOfSync}, c.leader, c.keep}})
		leading := func(s []Share) []int { return []int{s[0].Leading, s[1].Leading, s[2].Leading} }
		if got := fmt.Sprint(leading(p.Before), leading(p.After), p.Elections); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
