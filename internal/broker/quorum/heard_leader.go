// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// heardLeader is the sender of the heartbeat with the highest term, which the loop may not have processed.
type heardLeader struct{ id, term uint64 }

func (n *Node) noteLeader(m *pb.Message) {
	if m.GetType() != pb.MsgHeartbeat && m.GetType() != pb.MsgApp {
		return
	}
	if old := n.heardLeader.Load(); old == nil || old.term < m.GetTerm() {
		n.heardLeader.CompareAndSwap(old, &heardLeader{m.GetFrom(), m.GetTerm()}) // The next heartbeat repeats a lost update.
		n.leaderChange.notify()
	}
}

// MissedElection tells whether there is a leader that the loop does not know yet, because it waits for the disk.
func (n *Node) MissedElection() bool {
	heard, status := n.heardLeader.Load(), n.status.Load()
	if heard == nil || heard.term < status.Term || (heard.term == status.Term && status.Leader != raft.None) {
		return false
	}

	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	return n.disk.busy || heard.term > status.Term
}

// HeardLeader is Leader, or the winner of a missed election.
func (n *Node) HeardLeader() (Voter, bool) {
	if members := n.members.Load(); members.Self && n.MissedElection() {
		return members.Voter(n.heardLeader.Load().id)
	}
	return n.Leader()
}
