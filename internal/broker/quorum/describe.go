// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"context"
	"slices"
	"time"
)

// VoterState is one voter in a Description.
type VoterState struct {
	ID uint64
	// End is the offset up to which the voter is known to have the log; -1
	// when this node does not lead.
	End int64
	// Active: it sent a message within the last election timeout (leader only).
	Active bool
	Voter  Voter
	// LastFetch is the time of its last message, and LastCaughtUp when it last had all
	// entries of the leader; zero: never, or this node does not lead.
	LastFetch, LastCaughtUp time.Time
}

// Description is the state of the quorum for DescribeQuorum.
type Description struct {
	Status
	HighWatermark int64  // offset up to which the log is committed
	SnapshotEnd   int64  // offset up to which the last snapshot has the log; 0: there is none
	LastTerm      uint64 // of the log's last entry
	Changing      bool   // this node leads, and a change of voters is not committed
	Voters        []VoterState
	Observers     []Observer // that fetch from this node
}

// Describe returns the present Description from the loop.
func (n *Node) Describe(ctx context.Context) (Description, error) {
	if d := n.beforeSync.Load(); d != nil && !n.disk.isStalled() {
		return n.keepAlive.withContacts(*d), nil
	}

	got := make(chan Description, 1)
	if err := n.do(func() { got <- n.describe() }); err != nil {
		return Description{}, err
	}
	select {
	case d := <-got:
		return d, nil
	case <-ctx.Done():
		return Description{}, ctx.Err()
	case <-n.done:
		return Description{}, ErrStopped
	}
}

func (n *Node) describe() Description {
	c := n.core
	st := c.rn.Status()
	d := Description{Status: *n.status.Load(), HighWatermark: c.st.next(max(c.applied, c.st.compacted.index))}
	d.LastTerm, _ = c.st.Term(c.st.lastIndex()) // not compacted, so it is known
	d.SnapshotEnd = c.st.lastSnapshot().next
	d.Changing = d.Leading && c.changing != nil
	for _, v := range c.conf.GetVoters() {
		s := VoterState{ID: v, End: -1, Voter: c.voters[v]}
		if h := c.activity[v]; h != nil && d.Leading {
			s.LastFetch, s.LastCaughtUp = h.last, h.caughtUp
		}
		if v == c.id && d.Leading {
			s.LastFetch, s.LastCaughtUp = time.Now(), time.Now()
		}
		if p, ok := st.Progress[v]; ok {
			s.Active = p.RecentActive || v == c.id
			if p.Match >= c.st.compacted.index && p.Match <= c.st.lastIndex() {
				s.End = c.st.next(p.Match)
			}
		}
		d.Voters = append(d.Voters, s)
	}
	d.Observers = n.Observers()
	slices.SortFunc(d.Voters, func(a, b VoterState) int {
		if a.ID < b.ID {
			return -1
		}
		return 1
	})
	return d
}
