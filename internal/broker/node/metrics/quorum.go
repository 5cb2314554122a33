// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"context"
	"time"

	"gregor/internal/broker/quorum"
)

// NoQuorum is what a node tells that has not opened its metadata log.
func NoQuorum() Quorum {
	return Quorum{State: "unattached", Leader: -1, Vote: -1, HighWatermark: -1, LogEnd: -1}
}

// quorumTimeout bounds how long a scrape waits for the quorum's loop.
const quorumTimeout = time.Second

// ReadQuorum tells of node's part in the quorum. reachable tells whether the
// address of a voter is known.
func ReadQuorum(n *quorum.Node, node int32, reachable func(quorum.Voter) bool) Quorum {
	q := NoQuorum()
	ctx, cancel := context.WithTimeout(context.Background(), quorumTimeout)
	defer cancel()
	s := n.Status()
	if d, err := n.Describe(ctx); err == nil {
		s, q.HighWatermark, q.LogEnd = d.Status, d.HighWatermark, d.HighWatermark
		q.LogEndEpoch = int64(d.LastTerm)
		q.Voters = len(d.Voters)
		q.Observers = len(d.Observers)
		q.Changing = d.Changing
		for _, v := range d.Voters {
			if v.ID == s.ID && v.End >= 0 {
				q.LogEnd = v.End
			}
			if !reachable(v.Voter) {
				q.Unknown++
			}
		}
	}
	q.Epoch = int64(s.Term)
	switch {
	case s.Leading:
		q.State, q.Leader, q.Vote = "leader", node, node
	case !n.Membership().Self:
		q.State = "observer"
	case s.Leader != 0:
		q.State = "follower"
	default:
		q.State = "candidate"
	}
	if v, ok := n.Leader(); ok && reachable(v) {
		q.Leader = v.ID
	}
	q.Measures = RaftMeasures(n.RaftMetrics())
	return q
}
