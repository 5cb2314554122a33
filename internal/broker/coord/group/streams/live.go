// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/diagnose/rebalance"
)

// live is what only the present coordinator knows of a group. It is changed when a decision is made,
// even if the records of that cannot be written.
type live struct {
	sessions    map[string]*session // also of former members, until they expire
	next        time.Time           // no timer is due before this; zero: none is set
	assignAfter time.Time           // the end of the initial rebalance delay
	shutdownBy  string              // the member that asked all to stop
	logged      *status             // the last problem with topics

	sizes stateSizes

	description *kmsg.TopologyDescription
	askAfter    time.Time // no member is asked for the description before this

	history    rebalance.History
	rebalances int64 // that ended
}

// session is the part of live for one member.
type session struct {
	expires  time.Time
	revokeBy time.Time // counts only while the member must give back tasks

	noOffsets           bool // the client is too old to report any
	offsets, endOffsets map[task]int64
	warming             map[task]progress
}

// writeRetry is the time between two attempts to remove a member if the records cannot be written.
const writeRetry = time.Second

func (l *live) session(id string) *session {
	if l.sessions[id] == nil {
		l.sessions[id] = &session{warming: map[task]progress{}}
	}
	return l.sessions[id]
}

// after returns the time d from now, and has Tick called then.
func (l *live) after(now time.Time, d time.Duration) time.Time {
	at := now.Add(d)
	if l.next.IsZero() || at.Before(l.next) {
		l.next = at
	}
	return at
}

func (l *live) awaitRevocation(now time.Time, m *member) {
	l.session(m.id).revokeBy = l.after(now, time.Duration(m.RebalanceTimeoutMillis)*time.Millisecond)
}

// Loaded starts the sessions of a group that was read from the log.
func (g *Group) Loaded(now time.Time) coord.Result {
	timeout := g.settings().Session
	for id, m := range g.members {
		g.live.session(id).expires = g.live.after(now, timeout)
		if m.state == unrevoked {
			g.live.awaitRevocation(now, m)
		}
	}
	return coord.Result{}
}

// Next is when Tick is to be called; zero for never. It may be too early.
func (g *Group) Next() time.Time { return g.live.next }

// Tick removes the members whose time is up.
func (g *Group) Tick(now time.Time) coord.Result {
	l := g.live
	l.next = time.Time{}
	var late []rebalance.Cause
	for id, c := range l.sessions {
		m, deadline := g.members[id], c.expires
		revoking := m != nil && m.state == unrevoked && c.revokeBy.Before(deadline)
		if revoking {
			deadline = c.revokeBy
		}
		switch {
		case deadline.After(now):
			l.after(deadline, 0)
		case m == nil:
			delete(l.sessions, id)
		case revoking:
			late = append(late, m.cause(rebalance.Late, "did not give back its tasks in time"))
		default:
			late = append(late, m.cause(rebalance.Expired, "sent no heartbeat within the session timeout"))
		}
	}
	if len(late) == 0 {
		return coord.Result{}
	}
	l.after(now, writeRetry)
	slices.SortFunc(late, func(a, b rebalance.Cause) int { return cmp.Compare(a.Member, b.Member) })
	s := g.step(now)
	s.remove(late)
	s.endRebalance()
	return s.result
}

// History contains the last rebalances.
func (g *Group) History() *rebalance.History { return &g.live.history }

// Rebalances returns how many rebalances have ended since the last call.
func (g *Group) Rebalances() int64 {
	n := g.live.rebalances
	g.live.rebalances = 0
	return n
}
