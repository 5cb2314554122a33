// SPDX-License-Identifier: Apache-2.0

package sharegroup

import (
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/diagnose/rebalance"
)

// writeRetry is the time between two attempts to remove a member if the records cannot be written.
const writeRetry = time.Second

func (l *live) renew(id string, until time.Time) {
	l.sessions[id] = until
	if l.next.IsZero() || until.Before(l.next) {
		l.next = until
	}
}

// Loaded starts the sessions of all members.
func (g *Group) Loaded(now time.Time) coord.Result {
	for id := range g.members {
		g.live.renew(id, now.Add(g.intervals().Session))
	}
	return coord.Result{}
}

// Next is when Tick is to be called.
func (g *Group) Next() time.Time { return g.live.next }

// Tick removes the members whose sessions have expired.
func (g *Group) Tick(now time.Time) coord.Result {
	var expired []string
	l := g.live
	l.next = time.Time{}
	for id, until := range l.sessions {
		switch {
		case g.members[id] == nil:
			delete(l.sessions, id)
		case until.After(now):
			l.renew(id, until)
		default:
			expired = append(expired, id)
			l.renew(id, now.Add(writeRetry))
		}
	}
	if len(expired) == 0 {
		return coord.Result{}
	}
	s := g.begin(now)
	s.remove(sortedSet(expired), rebalance.Expired, "its session expired")
	return s.finish()
}

func (s *step) remove(ids []string, kind rebalance.Kind, why string) {
	for _, id := range ids {
		s.because(kind, id, why)
		s.eraseMember(id)
		note := coord.Note{Text: "member left the group", Subject: s.id, Member: id, Generation: s.epoch, Reason: why}
		s.result.Notes = append(s.result.Notes, note)
	}
	s.raiseEpoch()
}
