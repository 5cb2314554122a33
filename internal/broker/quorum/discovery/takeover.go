// SPDX-License-Identifier: Apache-2.0

package discovery

import (
	"cmp"
	"fmt"
	"slices"
)

// This file chooses the controller that founds a cluster from Kafka's metadata.
//
// The problem. Each controller has its own copy of Kafka's metadata log, and some may lag. A cluster
// that is founded from an older copy lacks topics, and has ACLs again that were removed.
//
// So each controller tells in its handshakes how far its copy reaches. Once all have answered, the
// one with the newest copy founds the cluster as its only voter, and the others join. A copy never
// changes, so every controller comes to the same result. As in Raft, the newest copy of any majority
// has all committed records, which lets the operator name a minority as lost.
//
// For example, controller 1 has the log up to offset 900 in epoch 4, and controllers 2 and 3 have it
// up to offset 880 in epoch 5. Controller 2 founds the cluster.

// KafkaLog tells how far a copy of Kafka's metadata reaches. End is 0 for an empty copy.
type KafkaLog struct {
	Epoch int32
	End   int64
}

// Takeover is the part of a node that has taken over Kafka's directories, and belongs to no cluster yet.
type Takeover struct {
	Log KafkaLog
	// Voters are the controllers whose copies are compared. An address may be "".
	Voters []StaticVoter
	// Lost are the voters that need not answer.
	Lost []int32
	// NeedsMajority is false if each copy is complete, because it was read from ZooKeeper.
	NeedsMajority bool
	// Found makes the metadata directory of the new cluster, durably.
	Found func() (Outcome, error)
}

// HasVoter tells whether a node is one of Voters.
func (t *Takeover) HasVoter(node int32) bool {
	return slices.ContainsFunc(t.Voters, func(v StaticVoter) bool { return v.ID == node })
}

// obstacles returns why a node does not found the cluster after a round of handshakes, or nil.
func (t *Takeover) obstacles(self int32, heard map[string]Handshake) (why []string) {
	if !t.HasVoter(self) {
		return []string{"the controller with the newest metadata of Kafka creates the cluster"}
	}
	logs := map[int32]*KafkaLog{}
	for _, g := range heard {
		logs[g.Node] = g.Kafka
	}
	logs[self] = &t.Log

	copies := 0
	for _, v := range t.Voters {
		log, answered := logs[v.ID]
		switch {
		case !answered && !slices.Contains(t.Lost, v.ID):
			why = append(why, fmt.Sprintf("controller %d may have newer metadata of Kafka: start it, or name it in "+
				"gregor.kafka.takeover.lost.controllers", v.ID))
		case log == nil || log.End == 0:
		case cmp.Or(cmp.Compare(log.Epoch, t.Log.Epoch), cmp.Compare(log.End, t.Log.End), cmp.Compare(self, v.ID)) > 0:
			why = append(why, fmt.Sprintf("controller %d comes before this one in creating the cluster from Kafka's metadata", v.ID))
		default:
			copies++
		}
	}

	if why == nil && (copies == 0 || (t.NeedsMajority && copies <= len(t.Voters)/2)) {
		return []string{fmt.Sprintf("only %d of %d controllers have Kafka's metadata, so committed changes may be missing", copies, len(t.Voters))}
	}
	return why
}
