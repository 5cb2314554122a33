// SPDX-License-Identifier: Apache-2.0

package sharegroup

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/diagnose/rebalance"
	"gregor/internal/protocol/apierror"
)

// The member epochs with which a client joins and leaves.
const (
	joins  = 0
	leaves = -1
)

const maxMemberID = 36 // the length of a UUID

// waitingInterval is the heartbeat interval of a member that is about to get its first partitions.
//
// Differs from Kafka, where such a member is idle for a whole interval, 5 s by default.
const waitingInterval = 200 * time.Millisecond

// Caller describes the client of a request.
type Caller struct{ ClientID, Host string }

// Validate checks the form of a ShareGroupHeartbeat.
// Source: GroupCoordinatorService.throwIfShareGroupHeartbeatRequestIsInvalid, KafkaApis.isMemberIdValid.
func Validate(req *kmsg.ShareGroupHeartbeatRequest) error {
	var why string
	switch {
	case req.MemberID == "" || len(req.MemberID) > maxMemberID:
		why = "Invalid member id in the request."
	case strings.TrimSpace(req.MemberID) == "":
		why = "MemberId can't be empty."
	case strings.TrimSpace(req.GroupID) == "":
		why = "GroupId can't be empty."
	case req.RackID != nil && strings.TrimSpace(*req.RackID) == "":
		why = "RackId can't be empty."
	case req.MemberEpoch == joins && len(req.SubscribedTopicNames) == 0:
		why = "SubscribedTopicNames must be set in first request."
	case req.MemberEpoch < leaves:
		why = "MemberEpoch is invalid."
	default:
		return nil
	}
	return apierror.New(kerr.InvalidRequest, "%s", why)
}

// Heartbeat handles a valid request, and answers with a *kmsg.ShareGroupHeartbeatResponse. Its effect
// may be a *StateChange.
func (g *Group) Heartbeat(now time.Time, req *kmsg.ShareGroupHeartbeatRequest, who Caller) coord.Result {
	id := req.MemberID
	if err := g.admit(id, req.MemberEpoch); err != nil {
		return coord.Result{Err: err}
	}
	s := g.begin(now)
	reply := &kmsg.ShareGroupHeartbeatResponse{MemberID: &id, MemberEpoch: leaves}
	s.result.Reply = reply
	if req.MemberEpoch == leaves {
		s.remove([]string{id}, rebalance.Left, "left")
		return s.finish()
	}
	intervals := g.intervals()
	g.live.renew(id, now.Add(intervals.Session))
	resubscribed := s.subscribe(req, who)
	if !s.settled {
		s.catchUp(intervals.Assignment)
	}
	before := s.currentOf(id)
	if resubscribed || before.Epoch != s.target.Epoch {
		s.reconcile(id)
	}
	after := s.currentOf(id)
	if len(after.Assigned) == 0 && !s.settled && !g.live.failed {
		intervals.Heartbeat = min(intervals.Heartbeat, waitingInterval)
	}
	reply.MemberEpoch, reply.HeartbeatIntervalMillis = after.Epoch, int32(intervals.Heartbeat.Milliseconds())
	// A member that is not at the epoch known here has missed a response.
	if req.SubscribedTopicNames != nil || req.MemberEpoch != before.Epoch || !samePartitions(before.Assigned, after.Assigned) {
		a := &kmsg.ShareGroupHeartbeatResponseAssignment{}
		for _, p := range after.Assigned {
			a.TopicPartitions = append(a.TopicPartitions, kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{
				TopicID: p.TopicID, Partitions: p.Partitions,
			})
		}
		reply.Assignment = a
	}
	return s.finish()
}

func (g *Group) admit(id string, epoch int32) error {
	known, has := g.members[id] != nil, g.currentOf(id)
	switch {
	case !known && epoch != leaves && len(g.members) >= g.cfg.MaxSize:
		return apierror.New(kerr.GroupMaxSizeReached, "The share group has reached its maximum capacity of %d members.", g.cfg.MaxSize)
	case !known && epoch != joins:
		return apierror.New(kerr.UnknownMemberID, "Member %s is not a member of group %s.", id, g.id)
	case epoch > joins && epoch != has.Epoch && epoch != has.PreviousEpoch:
		return apierror.New(kerr.FencedMemberEpoch, "The member has epoch %d, not %d. It must abandon all its partitions and rejoin.", has.Epoch, epoch)
	}
	return nil
}

// subscribe writes what a member says about itself, and tells whether its topics have changed.
func (s *step) subscribe(req *kmsg.ShareGroupHeartbeatRequest, who Caller) bool {
	id := req.MemberID
	old, known := s.members[id]
	if !known {
		old = &record.ShareMember{}
	}
	m := &record.ShareMember{RackID: old.RackID, ClientID: who.ClientID, ClientHost: who.Host, TopicNames: old.TopicNames}
	if req.RackID != nil && (m.RackID == nil || *m.RackID != *req.RackID) {
		m.RackID = req.RackID
	}
	if req.SubscribedTopicNames != nil {
		m.TopicNames = sortedSet(req.SubscribedTopicNames)
	}
	changed := !slices.Equal(m.TopicNames, old.TopicNames)
	if changed || m.RackID != old.RackID || m.ClientID != old.ClientID || m.ClientHost != old.ClientHost {
		s.write(id, m)
	}
	switch {
	case !changed:
		return false
	case known:
		s.because(rebalance.Subscription, id, "changed its subscription")
	default:
		s.because(rebalance.Joined, id, "joined")
	}
	s.raiseEpoch()
	return true
}

// catchUp brings epoch, target and state in line with the subscriptions and the metadata. A target is
// computed at most once in an interval (KIP-1263).
func (s *step) catchUp(interval time.Duration) {
	view := s.subscribed()
	if view.Hash() != s.hash {
		s.because(rebalance.Topics, "", "the partitions of subscribed topics changed")
		s.raiseEpoch()
	}
	if s.epoch > s.target.Epoch && s.now.Sub(time.UnixMilli(s.target.Timestamp)).Abs() >= interval {
		s.assign()
	}
	complete := s.initialize(view)
	s.settled = complete && s.epoch <= s.target.Epoch
}

// reconcile gives a member its target, without topics that it has left since that was computed
// (KAFKA-19431).
func (s *step) reconcile(id string) {
	next := *s.currentOf(id)
	if next.Epoch != s.target.Epoch {
		next.Epoch, next.PreviousEpoch = s.target.Epoch, next.Epoch
	}
	next.Assigned = slices.DeleteFunc(slices.Clone(s.targetOf(id)), func(p record.Partitions) bool {
		t := s.image().TopicByID(p.TopicID)
		return t == nil || !subscribes(s.members[id], t.Name)
	})
	s.write(id, &next)
}

func samePartitions(a, b []record.Partitions) bool {
	return slices.EqualFunc(a, b, func(x, y record.Partitions) bool {
		return x.TopicID == y.TopicID && slices.Equal(x.Partitions, y.Partitions)
	})
}
