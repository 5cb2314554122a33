// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"errors"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"gregor/internal/base/vfs"
)

func (n *simNode) send(ms []*pb.Message) {
	for _, m := range ms {
		b, err := proto.Marshal(m)
		if err != nil {
			n.s.fatalf("%v", err)
		}
		if asks := m.GetType() == pb.MsgPreVote || m.GetType() == pb.MsgPreVoteResp; n.c.st.state.hard.term < m.GetTerm() && !asks {
			n.s.fatalf("node %d speaks of term %d while %d is durable", n.i, m.GetTerm(), n.c.st.state.hard.term)
		}
		n.s.net = append(n.s.net, b)
	}
}

func (s *sim) deliver() {
	i := s.rng.IntN(min(len(s.net), 8))
	b := s.net[i]
	s.net = append(s.net[:i], s.net[i+1:]...)
	switch s.rng.IntN(20) {
	case 0:
		s.told(b, raft.SnapshotFailure)
		return // lost
	case 1:
		s.net = append(s.net, b) // doubled
	}
	s.hand(b)
}

// hand gives a message to its receiver.
func (s *sim) hand(b []byte) {
	m := &pb.Message{}
	if err := proto.Unmarshal(b, m); err != nil {
		s.fatalf("%v", err)
	}
	for _, n := range s.nodes {
		if n.c.id == m.GetTo() {
			if err := checkMessage(m, n.c.id); err != nil {
				s.fatalf("a message between voters in order is refused: %v", err)
			}
			n.c.step(m)
			if n.c.stopReason != nil {
				s.fatalf("node %d: %v", n.i, n.c.stopReason)
			}
			n.c.recordActivity(m, time.Unix(1, 0))
			n.work()
		}
	}
	s.told(b, raft.SnapshotFinish)
}

// told tells the sender of a snapshot what became of it, as a transport must.
func (s *sim) told(b []byte, status raft.SnapshotStatus) {
	m := &pb.Message{}
	if err := proto.Unmarshal(b, m); err != nil {
		s.fatalf("%v", err)
	}
	for _, n := range s.nodes {
		if n.c.id == m.GetFrom() && m.GetType() == pb.MsgSnap {
			n.c.rn.ReportSnapshot(m.GetTo(), status)
			n.work()
			if status == raft.SnapshotFinish {
				s.stats.installed++
			}
		}
	}
}

// fetch passes the committed entries of from to n.
func (s *sim) fetch(n, from *simNode) {
	a, b := n.c, from.c
	if n == from || b.applied <= a.applied {
		return
	}
	answer := FetchResponse{Term: b.rn.BasicStatus().GetTerm()}
	if v, ok := b.voters[b.leader]; ok {
		answer.Leader = &v
	}
	term, err := a.st.Term(a.applied)
	if err != nil {
		s.fatalf("node %d: term of applied index %d: %v", n.i, a.applied, err)
	}
	if a.applied < b.st.compacted.index {
		m := b.st.lastSnapshot()
		data, err := vfs.ReadFile(from.fs, simDir+"/"+m.fileName())
		if err != nil {
			s.fatalf("%v", err)
		}
		switch err := a.installFetched(answer.Term, data); {
		case errors.Is(err, errPower):
			s.powerCut(n)
			return
		case err == nil:
			s.stats.replaced++
		}
		n.work()
		return
	}
	if other, err := b.st.Term(a.applied); err != nil || other != term || b.st.next(a.applied) != a.st.next(a.applied) {
		s.fatalf("index %d is committed with term %d at node %d, %d at node %d (%v)", a.applied, term, n.i, other, from.i, err)
	}
	sl, err := from.log.Read(b.st.next(a.applied), b.st.next(b.applied), 1+s.rng.IntN(2000), true)
	if err != nil {
		s.fatalf("%v", err)
	}
	entries, err := decodeFetched(sl.Bytes, Position{a.applied, term, a.st.next(a.applied)})
	if err == nil {
		err = a.appendFetched(answer, entries)
	}
	if err != nil {
		s.fatalf("node %d fed by %d: %v", n.i, from.i, err)
	}
	s.stats.fed++
	n.work()
}

// settle delivers everything, in order.
func (s *sim) settle() {
	for range 5000 {
		if len(s.net) == 0 {
			return
		}
		b := s.net[0]
		s.net = s.net[1:]
		s.hand(b)
	}
}
