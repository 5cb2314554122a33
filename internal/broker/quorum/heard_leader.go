// SPDX-License-Identifier: Apache-2.0

package quorum

import pb "go.etcd.io/raft/v3/raftpb"

// heardLeader is the sender of the heartbeat with the highest term, which the loop may not have processed.
type heardLeader struct{ id, term uint64 }

func (n *Node) noteLeader(m *pb.Message) {
	if m.GetType() != pb.MsgHeartbeat && m.GetType() != pb.MsgApp {
		return
	}
	if old := n.heardLeader.Load(); old == nil || old.term < m.GetTerm() {
		n.heardLeader.CompareAndSwap(old, &heardLeader{m.GetFrom(), m.GetTerm()}) // The next heartbeat repeats a lost update.
	}
}

// HeardLeader is Leader for a voter whose loop hangs in its disk, and has therefore missed an election.
func (n *Node) HeardLeader() (Voter, bool) {
	if heard := n.heardLeader.Load(); heard != nil && heard.term >= n.status.Load().Term {
		return n.members.Load().Voter(heard.id)
	}
	return n.Leader()
}
