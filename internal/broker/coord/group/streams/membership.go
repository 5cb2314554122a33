// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/group/record"
	"gregor/internal/diagnose/rebalance"
	"gregor/internal/protocol/apierror"
)

// admit checks whether a client may join. It writes a new topology, and replaces the member that a
// static one was before.
func (s *step) admit(req *kmsg.StreamsGroupHeartbeatRequest) error {
	t := topologyOf(req)
	changed := s.topology != nil && t.Epoch >= s.topology.Epoch && !sameValue(&t.StreamsTopology, &s.topology.StreamsTopology)
	if changed && !s.hasRunningMembers() {
		s.replaceTopology(t, req.MemberID)
		changed = false
	}
	id, old := req.MemberID, s.staticMember(req.InstanceID)
	switch {
	case old == nil && s.members[id] == nil && len(s.members) >= s.cfg.MaxSize:
		return apierror.New(kerr.GroupMaxSizeReached, "The streams group has reached its maximum capacity of %d members.", s.cfg.MaxSize)
	case old == nil || old.id == id:
		// Differs from Kafka, which refuses a static member that repeats its own join.
	case old.epoch != staticLeaveEpoch || s.members[id] != nil:
		return apierror.New(kerr.UnreleasedInstanceID, "Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.", id, *req.InstanceID, old.id)
	default:
		target := s.targets[old.id]
		s.deleteMember(old.id)
		s.write(id, &old.StreamsMember)
		s.writeTarget(id, target)
		s.writeCurrent(id, current{state: stable, assigned: old.assigned})
	}
	switch {
	case s.topology == nil:
		s.write("", &t.StreamsTopology)
	case changed:
		return invalid("Topology updates are not supported yet.")
	}
	return nil
}

// hasRunningMembers does not count static members that have left in order to return.
func (g *Group) hasRunningMembers() bool {
	for _, m := range g.members {
		if m.epoch != staticLeaveEpoch {
			return true
		}
	}
	return false
}

// replaceTopology keeps the offsets, which belong to topics, and forgets the tasks, whose ids may now mean others.
//
// Differs from Kafka, which keeps a group's first topology for good. A classic group takes a new one once it is empty.
func (s *step) replaceTopology(t *topology, by string) {
	var absent []rebalance.Cause
	for _, m := range s.sorted() {
		absent = append(absent, m.cause(rebalance.Left, "had left before the topology changed"))
	}
	if absent != nil {
		s.remove(absent)
	}
	s.write("", &t.StreamsTopology)
	s.live.sizes = stateSizes{}
	s.live.description = nil
	s.live.askAfter = time.Time{}
	s.note("streams group has a new topology", by, "it had no running members")
}

func (m *member) isInstance(instance string) bool {
	return m.InstanceID != nil && *m.InstanceID == instance
}

// staticMember returns the member with the instance id, or nil.
func (g *Group) staticMember(instance *string) *member {
	if instance != nil {
		for _, m := range g.members {
			if m.isInstance(*instance) {
				return m
			}
		}
	}
	return nil
}

// find returns the member with the id, which must have the instance id if that is not nil.
func (g *Group) find(id string, instance *string) (*member, error) {
	if m := g.members[id]; m != nil && (instance == nil || m.isInstance(*instance)) {
		return m, nil
	}
	if instance == nil {
		return nil, apierror.New(kerr.UnknownMemberID, "Member %s is not a member of group %s.", id, g.id)
	}
	if other := g.staticMember(instance); other != nil {
		return nil, apierror.New(kerr.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", id, *instance, other.id)
	}
	return nil, apierror.New(kerr.UnknownMemberID, "Instance id %s is unknown.", *instance)
}

// checkMember checks the heartbeat of a client that has joined before. The epoch before the member's is
// accepted if the client owns only what it was assigned: it did not receive the last response.
func (s *step) checkMember(req *kmsg.StreamsGroupHeartbeatRequest, owned tasks) error {
	m, err := s.find(req.MemberID, req.InstanceID)
	if err != nil {
		return err
	}
	const fenced = "The streams group member has a %s member epoch (%d) than the one known by the group coordinator (%d). The member must abandon all its partitions and rejoin."
	switch epoch := req.MemberEpoch; {
	case epoch > m.epoch:
		return apierror.New(kerr.FencedMemberEpoch, fenced, "greater", epoch, m.epoch)
	case epoch < m.epoch && (epoch != m.previous || !m.mayOwn(owned)):
		return apierror.New(kerr.FencedMemberEpoch, fenced, "smaller", epoch, m.epoch)
	case s.topology == nil || m.state < stable || m.state > unreleased:
		return apierror.New(kerr.FencedMemberEpoch, "The coordinator does not know the topology or the state of the member, which must join again.")
	}
	l := s.topology.layoutIn(s.image())
	for _, t := range owned.sorted() {
		switch n := l.tasks[t.subtopology]; {
		case l.problem != nil || l.has(t):
		case m.assigned.has(t) || m.revoking.has(t):
			// Differs from Kafka, which ends a client whose topic was recreated with fewer partitions.
		case n == 0:
			return invalid("Subtopology %s does not exist in the topology.", t.subtopology)
		default:
			return invalid("Task %d for subtopology %s is invalid. Number of tasks for this subtopology: %d", t.partition, t.subtopology, n)
		}
	}
	return nil
}

// mayOwn tells whether the client has reported its tasks, and they are all assigned to it.
func (m *member) mayOwn(owned tasks) bool {
	for t, h := range owned {
		if !m.assigned.has(t) || (h.role == active && !m.assigned.hasAs(t, active)) {
			return false
		}
	}
	return owned != nil
}

// updateMember writes what a member says about itself, and returns whether that is a cause for a new
// target.
func (s *step) updateMember(req *kmsg.StreamsGroupHeartbeatRequest, who Caller) []rebalance.Cause {
	id := req.MemberID
	old := s.members[id]
	if old == nil {
		s.write(id, updated(record.StreamsMember{}, req, who))
		return []rebalance.Cause{s.members[id].cause(rebalance.Joined, "joined")}
	}
	v := updated(old.StreamsMember, req, who)
	if sameValue(v, &old.StreamsMember) {
		return nil
	}
	s.write(id, v)
	if v.ProcessID != old.ProcessID && req.MemberEpoch == joinEpoch {
		s.enterProcess(s.members[id])
	}
	// Differs from Kafka, which also rebalances for fields that the assignor does not read.
	if v.ProcessID == old.ProcessID && v.TopologyEpoch == old.TopologyEpoch && slices.Equal(v.ClientTags, old.ClientTags) {
		return nil
	}
	return []rebalance.Cause{s.members[id].cause(rebalance.Subscription, "has another process, topology or client tags")}
}

// updated returns v with the fields that the request contains.
func updated(v record.StreamsMember, req *kmsg.StreamsGroupHeartbeatRequest, who Caller) *record.StreamsMember {
	v.ClientID, v.ClientHost = who.ClientID, who.Host
	v.InstanceID, v.RackID = cmp.Or(req.InstanceID, v.InstanceID), cmp.Or(req.RackID, v.RackID)
	if req.RebalanceTimeoutMillis != -1 {
		v.RebalanceTimeoutMillis = req.RebalanceTimeoutMillis
	}
	if req.MemberEpoch == joinEpoch {
		v.TopologyEpoch, v.Endpoint = req.Topology.Epoch, nil
	}
	if req.ProcessID != nil {
		v.ProcessID = *req.ProcessID
	}
	if e := req.UserEndpoint; e != nil {
		v.Endpoint = &record.Endpoint{Host: e.Host, Port: e.Port}
	}
	if req.ClientTags != nil {
		tags := map[string]string{}
		for _, t := range req.ClientTags {
			tags[t.Key] = t.Value
		}
		v.ClientTags = nil
		for _, key := range slices.Sorted(maps.Keys(tags)) {
			v.ClientTags = append(v.ClientTags, record.KeyValue{Key: key, Value: tags[key]})
		}
	}
	return &v
}

func (m *member) cause(k rebalance.Kind, text string) rebalance.Cause {
	return rebalance.Cause{Kind: k, Member: m.id, Client: m.ClientID, Host: m.ClientHost, Text: text}
}

// leave handles the heartbeat of a member that leaves, for good or to return soon.
func (s *step) leave(req *kmsg.StreamsGroupHeartbeatRequest) error {
	m, err := s.find(req.MemberID, req.InstanceID)
	if err != nil {
		return err
	}
	s.requestShutdown(req)
	s.result.Reply = Reply{Response: newResponse(m.id, req.MemberEpoch)}
	if req.MemberEpoch == leaveEpoch {
		s.remove([]rebalance.Cause{m.cause(rebalance.Left, "left")})
		return nil
	}
	// It keeps its tasks until it returns or its session ends. Its successor has them from epoch 0 on.
	kept := tasks{}
	for t, h := range m.assigned {
		kept[t] = holding{role: h.role}
	}
	s.writeCurrent(m.id, current{epoch: staticLeaveEpoch, previous: m.previous, state: stable, assigned: kept})
	return nil
}

// remove removes the members of the causes.
func (s *step) remove(causes []rebalance.Cause) {
	for _, c := range causes {
		s.deleteMember(c.Member)
		s.note("member left the group", c.Member, c.Text)
	}
	s.raise(s.state, causes)
	if len(s.members) == 0 {
		s.writeTargetEpoch(0)
	}
}
