// SPDX-License-Identifier: Apache-2.0

// Package balance computes reassignments that spread replicas, bytes and
// leaders evenly over brokers and racks. It is pure: the same Cluster gives the
// same plan. It depends neither on where the Cluster comes from (a client's
// view, or the controller's Image) nor on how a plan is carried out.
//
// The steps, each leaving alone what the ones before it reached:
//
//	repair   replicas on brokers that leave or are unknown go elsewhere, and
//	         partitions that could be on more racks are
//	topics   each topic evenly over brokers
//	totals   all replicas evenly over brokers
//	bytes    exchange large partitions for small ones where one disk holds much
//	         more than another
//	leaders  first replicas away from brokers in maintenance, and evenly over
//	         the others, by order alone: nothing is copied
//
// ComputeTopic plans for one topic, and can also change its number of replicas.
//
// Invariants, checked by tests on random clusters:
//   - Compute keeps the number of replicas of a partition, each on another broker.
//   - Where a replica goes, the partition is on no fewer racks than before,
//     but where a leaving broker takes the last of its rack along (a Problem
//     says so).
//   - No new replica is placed on a broker that leaves, is fenced or is unknown.
//   - A broker in maintenance gets a replica only if that replica must be placed,
//     and every other broker would leave the partition on fewer racks, or cannot take it.
//   - A plan made on the outcome of a plan is empty.
//   - Without racks in the way, each topic and the total differ by at most one
//     replica between two brokers, and no plan moves more replicas than it
//     takes to get there.
package balance

import "slices"

// Broker is one broker.
type Broker struct {
	ID   int32
	Rack string // "" is a rack as well
	// Down: the broker keeps its replicas and gets no new ones.
	Down bool
	// Leaving: all replicas are to be moved to other brokers.
	Leaving bool
	// Maintenance: the broker is about to be stopped. It keeps its replicas, takes no part in
	// evening them out, and is to lead no partition.
	Maintenance bool
}

// Partition is where one partition is. The slices are not changed.
type Partition struct {
	Topic    string
	Index    int32
	Replicas []int32 // the first is the preferred leader
	Bytes    int64   // of one replica, 0 when unknown
	// Busy partitions are being reassigned already: they count, and stay.
	Busy bool
	// OutOfSync are the replicas that could not become the leader now.
	OutOfSync []int32
}

// Cluster is the input: the brokers, and where the partitions are.
type Cluster struct {
	Brokers    []Broker
	Partitions []Partition
}

// Options say how far to go.
type Options struct {
	// RepairOnly stops after the first step, then evens out leaders: what a
	// leaving broker needs, and no more.
	RepairOnly bool
	// LeadersOnly changes orders alone. Together with RepairOnly, it only takes leaders
	// away from brokers in maintenance.
	LeadersOnly bool
	// Slack is how far a broker's bytes may be above the mean before
	// partitions are exchanged, in hundredths; 0 means 10.
	Slack int
}

// Move is one partition's new replicas.
type Move struct {
	Topic    string
	Index    int32
	From, To []int32
	Bytes    int64 // to be copied, all new replicas together
}

// Copies is how many replicas have to be copied.
func (m Move) Copies() (n int) {
	for _, r := range m.To {
		if !has(m.From, r) {
			n++
		}
	}
	return n
}

// Share is what one broker holds.
type Share struct {
	Broker   int32
	Replicas int
	Leaders  int // as first replica
	Leading  int // as the leader in office; see Plan.AddElections
	Bytes    int64
}

// Problem is what a plan cannot do, for people to read.
type Problem struct {
	Topic string
	Index int32
	Text  string
	// Uncertain is set if the plan may have lost nothing, because the rack of an unregistered broker is not known.
	Uncertain bool
}

// Plan is the outcome.
type Plan struct {
	Moves         []Move     // by topic and index
	Elections     []Election // see AddElections
	Before, After []Share
	Problems      []Problem
	// Warnings name what a plan does on request, although it makes a partition less safe.
	Warnings []Problem
}

// ShareAfter returns what a broker holds when the plan has been carried out.
func (p *Plan) ShareAfter(broker int32) Share {
	if i := slices.IndexFunc(p.After, func(s Share) bool { return s.Broker == broker }); i >= 0 {
		return p.After[i]
	}
	return Share{Broker: broker}
}

// Copies is how many replicas, and bytes, have to be copied.
func (p *Plan) Copies() (replicas int, bytes int64) {
	for _, m := range p.Moves {
		replicas += m.Copies()
		bytes += m.Bytes
	}
	return replicas, bytes
}
