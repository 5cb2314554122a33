// SPDX-License-Identifier: Apache-2.0

package balance

import "slices"

// Leadership is who leads a partition now. That need not be its first replica, for example after a broker has restarted.
type Leadership struct {
	Partition
	Leader int32 // negative if there is none
	// Keep is set if the run is not to hold an election in the partition.
	Keep bool
}

// Election gives a partition back to its first replica, without a move.
type Election struct {
	Topic    string
	Index    int32
	From, To int32
}

// AddElections sets Elections, and Leading in Before and After. It is called when Moves is final.
func (p *Plan) AddElections(partitions []Leadership) {
	type key struct {
		topic string
		index int32
	}
	targets := map[key][]int32{}
	for _, m := range p.Moves {
		targets[key{m.Topic, m.Index}] = m.To
	}

	before, after := map[int32]int{}, map[int32]int{}
	for _, l := range partitions {
		next := l.Leader
		if to, moves := targets[key{l.Topic, l.Index}]; moves {
			next = l.leaderAmong(to)
		} else if !l.Keep && l.Leader >= 0 && l.Leader != l.Replicas[0] && !has(l.OutOfSync, l.Replicas[0]) {
			next = l.Replicas[0]
			p.Elections = append(p.Elections, Election{Topic: l.Topic, Index: l.Index, From: l.Leader, To: next})
		}
		before[l.Leader]++
		after[next]++
	}

	p.After = slices.Clone(p.After) // A plan without moves may share it with Before.
	for i, share := range p.Before {
		p.Before[i].Leading, p.After[i].Leading = before[share.Broker], after[share.Broker]
	}
}

// leaderAmong returns the leader after a move and its election.
func (l Leadership) leaderAmong(replicas []int32) int32 {
	first := slices.IndexFunc(replicas, func(id int32) bool { return !has(l.OutOfSync, id) })
	if first < 0 || (first > 0 && has(replicas, l.Leader)) {
		return l.Leader
	}
	return replicas[first]
}
