// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"
)

// This file answers whether a node can stop, for the console, gregor cluster status and /health/may-stop.
//
// Only harm that waiting would avoid holds up a stop. A partition with one replica goes offline whenever its broker stops, so a rolling
// restart that waited for it would never end. Such harm is reported all the same.

// Stop is what would happen if one node stopped now.
type Stop struct {
	Node int32 `json:"node"`
	// Avoidable and Unavoidable count the partitions that would go offline or refuse writes with acks=all. The avoidable ones have
	// another replica that is down or catching up. The unavoidable ones have too few replicas.
	Avoidable   int `json:"avoidable"`
	Unavoidable int `json:"unavoidable"`
	// Unknown counts the partitions that would keep a leader, and whose min.insync.replicas could not be read.
	Unknown int `json:"unknown,omitempty"`
	// MajorityLoss is empty if the controllers would keep their majority, or if the quorum is not known.
	MajorityLoss Harm `json:"majority_loss,omitempty"`
	// NoController is set if no controller is active, so that no other replica could become a leader.
	NoController bool `json:"no_controller,omitempty"`
}

// Harm says whether waiting would avoid a consequence of a stop.
type Harm string

// The kinds of harm.
const (
	Avoidable   Harm = "avoidable"
	Unavoidable Harm = "unavoidable"
)

// StopFacts are what decides whether nodes can stop.
type StopFacts struct {
	// Nodes are those to judge. Partitions must yield at least the partitions that have a replica on one of them.
	Nodes      []int32
	Partitions iter.Seq[StopPartition]
	// InService tells whether a broker can lead and follow.
	InService func(broker int32) bool
	Quorum    StopQuorum
}

// StopPartition is a partition with the min.insync.replicas of its topic, which is 0 if it is not known.
type StopPartition struct {
	Replicas, ISR, Adding []int32
	MinInSync             int
}

// StopQuorum has the voters, and those of them that run and have the metadata log.
type StopQuorum struct {
	Leaderless       bool
	Voters, CaughtUp []int32
	// Intended is more than the number of voters while one of them is being replaced.
	Intended int
}

// Stops judges each of the nodes, as if only that one stopped.
func Stops(f StopFacts) []Stop {
	stops, byNode := make([]Stop, len(f.Nodes)), map[int32]*Stop{}
	for i, node := range f.Nodes {
		stops[i] = Stop{Node: node, MajorityLoss: f.Quorum.harmOfStopping(node), NoController: f.Quorum.Leaderless}
		byNode[node] = &stops[i]
	}

	for p := range f.Partitions {
		for _, node := range p.ISR {
			if stop := byNode[node]; stop != nil {
				stop.count(p, f.InService)
			}
		}
	}
	return stops
}

// count takes a partition whose ISR has the node.
func (s *Stop) count(p StopPartition, inService func(int32) bool) {
	others := 0
	for _, id := range p.ISR {
		if id != s.Node && inService(id) {
			others++
		}
	}

	// Replicas that are being added do not raise the minimum, as in the brokers.
	minimum := max(1, min(p.MinInSync, len(p.Replicas)-len(p.Adding)))
	switch {
	case others < minimum && others < len(p.Replicas)-1:
		s.Avoidable++
	case others < minimum:
		s.Unavoidable++
	case p.MinInSync == 0:
		s.Unknown++
	}
}

func (q StopQuorum) harmOfStopping(node int32) Harm {
	others := len(keep(q.CaughtUp, func(id int32) bool { return id != node }))
	switch {
	case !slices.Contains(q.Voters, node) || others > len(q.Voters)/2:
		return ""
	case others < max(len(q.Voters), q.Intended)-1:
		return Avoidable
	}
	return Unavoidable
}

// ForStops returns what the quorum means for stops. isAbsent tells of a node that the caller knows to be down or behind.
func (q *Quorum) ForStops(now time.Time, isAbsent func(node int32) bool) StopQuorum {
	s := StopQuorum{Leaderless: q.Leaderless}
	for _, v := range q.Voters {
		s.Voters = append(s.Voters, v.ID)
		isLate := q.OutOfContact(v, now) || q.Behind(v, now) || q.LostVote(v, now) || q.hasFallenSilent(v)
		if v.ID == q.Leader || (!isLate && !isAbsent(v.ID)) {
			s.CaughtUp = append(s.CaughtUp, v.ID)
		}
	}
	if _, found := q.missingVoter(now); found {
		s.Intended = len(q.Voters) + 1
	}
	return s
}

// hasFallenSilent notices a stopped voter long before OutOfContact does. It compares the voter with the other followers and not with the
// clock, because the time between heartbeats is a setting.
func (q *Quorum) hasFallenSilent(v Replica) bool {
	return slices.ContainsFunc(q.Voters, func(other Replica) bool {
		return other.ID != q.Leader && other.LastFetch.Sub(v.LastFetch) > 2*maxAnswerPause
	})
}

// MustWait tells whether the stop would do harm that waiting would avoid.
func (s Stop) MustWait() bool {
	return s.Avoidable > 0 || s.MajorityLoss == Avoidable || s.NoController
}

// IsHarmless tells whether the stop is known to do no harm at all.
func (s Stop) IsHarmless() bool { return s == Stop{Node: s.Node} }

// String gives the answer in whole sentences. It names no topic, because health checks need no login.
func (s Stop) String() string {
	if s.NoController {
		return fmt.Sprintf("No controller is active, so no other replica can take over if node %d stops.", s.Node)
	}

	var effect string
	switch harmed := s.Avoidable + s.Unavoidable; {
	case harmed > 0:
		effect = fmt.Sprintf("%s would go offline or below min.insync.replicas: %s whose replicas are down or behind, and %s with too few replicas",
			Count(harmed, "partition"), Number(s.Avoidable), Number(s.Unavoidable))
	case s.IsHarmless():
		effect = "no partition would go offline or refuse writes"
	default:
		effect = "no partition would lose its last in-sync replica"
	}

	sentences := []string{fmt.Sprintf("Without node %d, %s.", s.Node, effect)}
	if s.Unknown > 0 {
		sentences = append(sentences, fmt.Sprintf("It is unknown whether %s would refuse writes, because min.insync.replicas could not be read.",
			Count(s.Unknown, "partition")))
	}
	switch s.MajorityLoss {
	case Avoidable:
		sentences = append(sentences, "The controllers would lose their majority, because another voter is down or behind.")
	case Unavoidable:
		sentences = append(sentences, "The controllers would lose their majority, because there are fewer than three voters.")
	}
	return strings.Join(sentences, " ")
}
