// SPDX-License-Identifier: Apache-2.0

package consumer

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/diagnose/rebalance"
)

// leave handles the heartbeat of a member that leaves, for good or to return soon.
func (g *Group) leave(now time.Time, req *kmsg.ConsumerGroupHeartbeatRequest) coord.Result {
	reply := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	reply.MemberID, reply.MemberEpoch = &req.MemberID, req.MemberEpoch
	m := g.members[req.MemberID]
	if req.InstanceID != nil {
		var err error
		if m, err = g.checkInstance(req.MemberID, *req.InstanceID); err != nil {
			return coord.Result{Err: err}
		}
	} else if m == nil {
		return coord.Result{Err: g.unknown(req.MemberID)}
	}
	if req.MemberEpoch == staticLeaveEpoch {
		// It keeps its partitions until it returns or its session ends. Its successor has them
		// from epoch 0 on.
		away := *m
		away.Epoch = staticLeaveEpoch
		away.State, away.Revoking = Stable, nil
		away.Assigned = m.Assigned.at(0)
		return coord.Result{Records: []coord.Record{g.assignmentRecord(&away)}, Reply: reply}
	}
	r := g.remove(now, []Removal{{m.ID, "left", rebalance.Left}})
	r.Reply = reply
	return r
}

// Removal is a member that leaves the group, and why.
type Removal struct {
	Member, Why string
	Kind        rebalance.Kind
}

// remove removes members, and raises the epoch. If only members of the classic protocol are left,
// the group becomes a classic one.
func (g *Group) remove(now time.Time, gone []Removal) coord.Result {
	if len(gone) == 0 {
		return coord.Result{}
	}
	s := g.step(now)
	for _, r := range gone {
		s.leave(r.Member)
		s.because(r.Kind, g.members[r.Member], r.Why)
		s.note("member left the group", r.Member, r.Why)
	}
	if s.mayDowngrade(s.gone, 0) {
		r := g.downgrade(now, s.gone, nil, true)
		r.Notes = append(s.r.Notes, r.Notes...)
		return r
	}
	var patterns []string
	for _, r := range gone {
		m := g.members[r.Member]
		s.write(g.removalRecords(r.Member)...)
		if p := m.pattern(); p != "" && !slices.Contains(patterns, p) && s.users(p) == 0 {
			patterns = append(patterns, p)
			s.write(encode(record.TypeExpression, g.id, p, nil))
		}
	}
	members := s.members()
	s.raise(true, members, g.patterns)
	if len(members) == 0 {
		// The next member gets a target at once, as in a new group.
		s.write(g.targetEpochRecord(s.epoch, 0))
		s.note("group is empty", "", "")
		s.r.NoteRebalance(g.id, g.live.history.End(now, g.Type(), s.epoch))
	}
	return s.r
}

// Tick fires the timers that are due at now.
func (g *Group) Tick(now time.Time) coord.Result {
	if late := g.expire(now); len(late) > 0 {
		return g.remove(now, late)
	}
	if at := g.live.rewriteAt; !at.IsZero() && !at.After(now) {
		return g.rewrite(now)
	}
	if len(g.members) == 0 || g.epoch <= g.targetEpoch || g.targetDue().After(now) {
		return coord.Result{}
	}
	// In case that it cannot be written.
	g.live.targetAfter = now.Add(writeRetry)
	s := g.step(now)
	s.assign()
	return s.r
}

// Next is when Tick is to be called; zero for never. It may be too early.
func (g *Group) Next() time.Time {
	at := g.live.next
	if due := g.live.rewriteAt; !due.IsZero() && (at.IsZero() || due.Before(at)) {
		at = due
	}
	if len(g.members) > 0 && g.epoch > g.targetEpoch {
		if due := g.targetDue(); at.IsZero() || due.Before(at) {
			at = due
		}
	}
	return at
}

// targetDue is when a timer computes the next target.
//
// Differs from Kafka, where a target that had to wait for the interval is computed with the next
// heartbeat.
func (g *Group) targetDue() time.Time {
	due := time.UnixMilli(max(g.targetAt, 1)).Add(g.intervals().Assignment)
	if due.Before(g.live.targetAfter) {
		return g.live.targetAfter
	}
	return due
}

// Loaded starts the sessions of a group that was read from the log.
func (g *Group) Loaded(now time.Time) coord.Result {
	session := g.intervals().Session
	for id, m := range g.members {
		c := g.live.clock(id)
		c.session = g.live.after(now, session)
		if m.State == Unrevoked && m.Classic == nil {
			c.rebalance, c.epoch = g.live.after(now, m.timeout()), m.Epoch
		}
	}
	g.planRewrite(now)
	return coord.Result{}
}
