// SPDX-License-Identifier: Apache-2.0

package consumer

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/classic"
	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/rebalance"
	"gregor/internal/protocol/apierror"
)

// Members of the classic protocol in a group of the consumer protocol. For them the generation is
// the member epoch, and the coordinator makes the assignment. They join again whenever something is
// to change; the join says what the client owns, and the sync returns what it is assigned.

// Join handles the JoinGroup of a member of the classic protocol, and answers with a
// *kmsg.JoinGroupResponse.
func (g *Group) Join(now time.Time, req *kmsg.JoinGroupRequest, who Caller) coord.Result {
	id, isNew := req.MemberID, req.MemberID == ""
	if isNew {
		id = who.NewID
	}
	// A JoinGroup response has no message, so only the log can tell the reason.
	refuse := func(err error) coord.Result {
		return coord.Result{Err: err, Notes: []coord.Note{{
			Text: "member of the classic protocol cannot join the group", Subject: g.id, Member: id, Generation: g.epoch, Reason: err.Error(),
		}}}
	}
	switch {
	case !g.cfg.Upgrade && !g.cfg.Downgrade:
		return refuse(apierror.New(kerr.InconsistentGroupProtocol, "Cannot join the consumer group %s with the classic protocol because the group migration is disabled.", g.id))
	case g.isFull(id, req.InstanceID):
		return refuse(apierror.New(kerr.GroupMaxSizeReached, "The consumer group has reached its maximum capacity of %d members.", g.cfg.MaxSize))
	case !g.supports(req):
		return refuse(apierror.New(kerr.InconsistentGroupProtocol, "Member %s's protocols are not supported.", id))
	case isNew && req.InstanceID == nil && req.Version >= 4: // KIP-394
		reply := kmsg.NewPtrJoinGroupResponse()
		reply.Generation, reply.MemberID, reply.ErrorCode = -1, id, kerr.MemberIDRequired.Code
		return coord.Result{Reply: reply}
	}
	sub := kmsg.NewConsumerMemberMetadata()
	if err := sub.ReadFrom(req.Protocols[0].Metadata); err != nil {
		return refuse(apierror.New(kerr.InconsistentGroupProtocol, "Malformed embedded consumer protocol in subscription deserialization."))
	}
	s := g.step(now)
	before, err := s.admit(id, req.InstanceID, isNew || req.InstanceID == nil, true)
	if err != nil {
		return refuse(err)
	}
	m := *before
	m.ClientID, m.ClientHost = who.ClientID, who.Host
	m.Topics, m.Pattern = sortedNames(sub.Topics), new(string) // the classic protocol has no patterns
	m.Classic = &ClassicMember{Session: req.SessionTimeoutMillis}
	for _, p := range req.Protocols {
		m.Classic.Protocols = append(m.Classic.Protocols, classic.Protocol{Name: p.Name, Metadata: slices.Clone(p.Metadata)})
	}
	if req.InstanceID != nil {
		m.Instance = req.InstanceID
	}
	if sub.Rack != nil {
		m.Rack = sub.Rack
	}
	if req.RebalanceTimeoutMillis != -1 {
		m.Rebalance = req.RebalanceTimeoutMillis
	}
	changed, err := s.subscribe(before, &m, who)
	if err != nil {
		return refuse(err)
	}
	// The group becomes a classic one with the last member of the consumer protocol.
	replaced := g.staticMember(req.InstanceID)
	downgrade := replaced != nil && replaced.Classic == nil && s.mayDowngrade(map[string]bool{replaced.ID: true}, 1)
	if !downgrade {
		s.assign()
	}
	after := &m
	if !downgrade || s.epoch == s.targetEpoch {
		if after, err = s.reconcile(&m, changed, g.cluster.owned(sub.OwnedPartitions), true); err != nil {
			return refuse(err)
		}
	}
	c := g.live.clock(id)
	*c = clock{session: g.live.after(now, after.Classic.session()), sync: g.live.after(now, after.timeout())}

	reply := kmsg.NewPtrJoinGroupResponse()
	reply.MemberID, reply.Generation = id, after.Epoch
	kind, name := protocolType, after.Classic.Protocols[0].Name
	reply.ProtocolType, reply.Protocol = &kind, &name
	if downgrade {
		// Differs from Kafka, which looks at the target's epoch only: others may still own what the
		// target gives to the new member.
		settled := s.epoch == s.targetEpoch && after.at(s.targetEpoch) && g.reconciled(replaced.ID)
		s.r = g.downgrade(now, map[string]bool{replaced.ID: true}, after, !settled)
	}
	s.r.Reply = reply
	return s.r
}

// supports tells whether a member of the classic protocol has a protocol in common with all others.
func (g *Group) supports(req *kmsg.JoinGroupRequest) bool {
	if req.ProtocolType != protocolType {
		return false
	}
	return slices.ContainsFunc(req.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool {
		for _, m := range g.members {
			if m.Classic != nil && !slices.ContainsFunc(m.Classic.Protocols, func(q classic.Protocol) bool { return q.Name == p.Name }) {
				return false
			}
		}
		return true
	})
}

// owned are the partitions that a client of the classic protocol owns, of topics that exist.
func (c *Cluster) owned(list []kmsg.ConsumerMemberMetadataOwnedPartition) Partitions {
	var ps Partitions
	for _, o := range list {
		if t := c.Image.Topic(o.Topic); t != nil {
			for _, p := range o.Partitions {
				ps = append(ps, Partition{Topic: t.ID, Index: p})
			}
		}
	}
	return ps
}

// classicMember returns the member that sends a request of the classic protocol.
func (g *Group) classicMember(id string, instance *string, generation int32) (*Member, error) {
	m := g.members[id]
	if instance != nil {
		var err error
		if m, err = g.checkInstance(id, *instance); err != nil {
			return nil, err
		}
	}
	switch {
	case m == nil || m.Classic == nil:
		return nil, g.unknown(id)
	case m.Epoch != generation:
		return nil, kerr.IllegalGeneration
	}
	return m, nil
}

// Sync handles the SyncGroup of a member of the classic protocol, and answers with a
// *kmsg.SyncGroupResponse.
func (g *Group) Sync(now time.Time, req *kmsg.SyncGroupRequest) coord.Result {
	m, err := g.classicMember(req.MemberID, req.InstanceID, req.Generation)
	if err != nil {
		return coord.Result{Err: err}
	}
	c := g.live.clock(m.ID)
	switch {
	case req.ProtocolType != nil && *req.ProtocolType != protocolType, req.Protocol != nil && *req.Protocol != m.Classic.Protocols[0].Name:
		return coord.Result{Err: kerr.InconsistentGroupProtocol}
	case g.targetEpoch > m.Epoch && m.State != Unrevoked:
		g.awaitJoin(now, m, c)
		return coord.Result{Err: kerr.RebalanceInProgress}
	}
	c.sync, c.session = time.Time{}, g.live.after(now, m.Classic.session())
	reply := kmsg.NewPtrSyncGroupResponse()
	reply.ProtocolType, reply.Protocol = req.ProtocolType, req.Protocol
	reply.MemberAssignment = g.cluster.classicAssignment(m.Assigned, m.Classic.Protocols[0].Metadata)
	return coord.Result{Reply: reply}
}

// classicAssignment encodes an assignment for the classic protocol, in the version of the member's
// subscription.
func (c *Cluster) classicAssignment(ps Partitions, subscription []byte) []byte {
	a := kmsg.NewConsumerMemberAssignment()
	if len(subscription) >= 2 {
		a.Version = int16(subscription[0])<<8 | int16(subscription[1])
	}
	ps.byTopic(func(topic meta.UUID, indexes []int32) {
		if t := c.Image.TopicByID(topic); t != nil {
			a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: t.Name, Partitions: indexes})
		}
	})
	return a.AppendTo(nil)
}

// awaitJoin sets when the member must have joined again, unless that is set already.
func (g *Group) awaitJoin(now time.Time, m *Member, c *clock) {
	if c.join.IsZero() {
		c.join = g.live.after(now, m.timeout())
	}
}

// ClassicHeartbeat handles the Heartbeat of a member of the classic protocol. The error
// REBALANCE_IN_PROGRESS tells the client to join again.
func (g *Group) ClassicHeartbeat(now time.Time, req *kmsg.HeartbeatRequest) error {
	m, err := g.classicMember(req.MemberID, req.InstanceID, req.Generation)
	if err != nil {
		return err
	}
	c := g.live.clock(m.ID)
	c.session = g.live.after(now, m.Classic.session())
	if m.Epoch < g.targetEpoch || m.State == Unrevoked || (m.State == Unreleased && !g.waits(m)) {
		g.awaitJoin(now, m, c)
		return kerr.RebalanceInProgress
	}
	return nil
}

// waits tells whether a partition of the member's target still belongs to another member.
func (g *Group) waits(m *Member) bool {
	return slices.ContainsFunc(g.targets[m.ID], func(p Partition) bool { return !m.Assigned.has(p) && !g.free(p) })
}

// Leave handles a LeaveGroup, which also removes members of the consumer protocol. It answers with a
// *kmsg.LeaveGroupResponse.
func (g *Group) Leave(now time.Time, req *kmsg.LeaveGroupRequest) coord.Result {
	reply := kmsg.NewPtrLeaveGroupResponse()
	var gone []Removal
	for _, ask := range req.Members {
		m := g.members[ask.MemberID]
		var err error
		switch {
		case ask.InstanceID != nil && ask.MemberID == "": // an admin names the instance only
			m = g.staticMember(ask.InstanceID)
		case ask.InstanceID != nil:
			m, err = g.checkInstance(ask.MemberID, *ask.InstanceID)
		}
		if m == nil && err == nil {
			err = kerr.UnknownMemberID
		}
		if err == nil && !slices.ContainsFunc(gone, func(r Removal) bool { return r.Member == m.ID }) {
			why := "left"
			if ask.Reason != nil && *ask.Reason != "" {
				why += "; client reason: " + *ask.Reason
			}
			gone = append(gone, Removal{m.ID, why, rebalance.Left})
		}
		reply.Members = append(reply.Members, kmsg.LeaveGroupResponseMember{
			MemberID: ask.MemberID, InstanceID: ask.InstanceID, ErrorCode: coord.Code(err),
		})
	}
	r := g.remove(now, gone)
	r.Reply = reply
	return r
}
