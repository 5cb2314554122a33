// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
)

// Caller describes the client of a request.
type Caller struct {
	ClientID string
	Host     string // as Kafka writes it: "/127.0.0.1"
}

// Reply is the result of a heartbeat.
type Reply struct {
	Response *kmsg.StreamsGroupHeartbeatResponse
	// Missing are the internal topics that the caller is to create with the rights of the member. It
	// must not change them.
	Missing []kmsg.TopicInfo
}

// Heartbeat handles a valid StreamsGroupHeartbeat (see Validate), and answers with a Reply.
func (g *Group) Heartbeat(now time.Time, req *kmsg.StreamsGroupHeartbeatRequest, who Caller) coord.Result {
	s := g.step(now)
	var err error
	if req.MemberEpoch < 0 {
		err = s.leave(req)
	} else {
		err = s.heartbeat(req, who)
	}
	if err != nil {
		return coord.Result{Err: err}
	}
	s.endRebalance()
	return s.result
}

func (s *step) heartbeat(req *kmsg.StreamsGroupHeartbeatRequest, who Caller) error {
	id := req.MemberID
	first := len(s.members) == 0
	owned := ownedTasks(req)
	var err error
	if req.MemberEpoch == joinEpoch {
		err = s.admit(req)
	} else {
		err = s.checkMember(req, owned)
	}
	if err != nil {
		return err
	}
	l := s.topology.layoutIn(s.image())
	causes := s.updateMember(req, who)

	// Nothing is refused from here on, so what is not stored may change.
	if first {
		s.live.shutdownBy, s.live.assignAfter = "", s.now.Add(s.set.InitialDelay)
	}
	s.requestShutdown(req)
	before, c := s.members[id], s.live.session(id)
	c.expires = s.live.after(s.now, s.set.Session)
	c.report(s.now, req, before.assigned)
	s.updateEpoch(l, slices.Concat(causes, s.finishedWarmups(before), s.smallMoves()))
	delay := s.updateTarget(l)
	s.measureChangelogs(l)
	s.reconcile(before, owned)

	m := s.members[id]
	resp := s.response(req, m)
	joined := req.MemberEpoch == joinEpoch
	reassigned := !joined && m != before && !m.assigned.sameRoles(before.assigned)
	if joined || reassigned || mayHaveMissedTasks(before, req.MemberEpoch, owned) {
		a := m.assigned.assignment()
		resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks = a.ActiveTasks, a.StandbyTasks, a.WarmupTasks
	}
	for _, st := range []*status{s.staleStatus(m), delay, l.problem, s.shutdownStatus(), s.tagsStatus(m, req.Version)} {
		if st != nil {
			resp.Status = append(resp.Status, *st)
		}
	}
	s.result.Reply = Reply{resp, l.missing}
	return nil
}

// mayHaveMissedTasks tells whether the last response with a member's tasks may have been lost. A report of the right
// tasks does not rule that out: the client may be about to open a task that the lost response has taken back.
//
// Differs from Kafka, which sends an assignment only once.
func mayHaveMissedTasks(m *member, epoch int32, owned tasks) bool {
	if owned == nil {
		return false
	}
	return !m.assigned.sameRoles(owned) || m.state == unrevoked || epoch != m.epoch
}

func newResponse(id string, epoch int32) *kmsg.StreamsGroupHeartbeatResponse {
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch, resp.Status = id, epoch, []status{}
	return resp
}

// response has all but the tasks and the status.
func (s *step) response(req *kmsg.StreamsGroupHeartbeatRequest, m *member) *kmsg.StreamsGroupHeartbeatResponse {
	resp := newResponse(m.id, m.epoch)
	resp.HeartbeatIntervalMillis = int32(s.set.Heartbeat.Milliseconds())
	resp.TaskOffsetIntervalMillis = int32(s.reportInterval(m).Milliseconds())
	resp.AcceptableRecoveryLag = s.set.RecoveryLag
	resp.TopologyDescriptionRequired = req.Version >= 1 && s.askForDescription(m)
	e := s.currentEndpoints()
	resp.EndpointInformationEpoch = e.epoch
	if req.EndpointInformationEpoch != e.epoch {
		resp.PartitionsByUserEndpoint = e.list
	}
	return resp
}

func (s *step) staleStatus(m *member) *status {
	if m.TopologyEpoch >= s.topology.Epoch {
		return nil
	}
	return newStatus(StaleTopology, "The member's topology epoch %d is behind the group's topology epoch %d.", m.TopologyEpoch, s.topology.Epoch)
}

// requestShutdown has all members told to stop, until the group is empty, if the request asks for it.
func (s *step) requestShutdown(req *kmsg.StreamsGroupHeartbeatRequest) {
	if req.ShutdownApplication && s.live.shutdownBy == "" {
		s.live.shutdownBy = req.MemberID
		s.note("streams application is told to shut down", req.MemberID, "the member had a fatal error")
	}
}

func (s *step) shutdownStatus() *status {
	if s.live.shutdownBy == "" {
		return nil
	}
	return newStatus(ShutdownApplication, "Streams group member %.1000s encountered a fatal error and requested a shutdown for the entire application.", s.live.shutdownBy)
}

func (s *step) tagsStatus(m *member, version int16) *status {
	var missing []string
	for _, key := range s.set.RackTags {
		if _, ok := m.tag(key); !ok {
			missing = append(missing, key)
		}
	}
	if len(missing) == 0 || version < 1 { // older clients fail on this code (KAFKA-20744)
		return nil
	}
	return newStatus(MissingClientTags, "Missing required client tags for rack-aware standby assignment: [%s]. Set client.tag.<name> for each of them.", strings.Join(missing, ", "))
}
