// SPDX-License-Identifier: Apache-2.0

package member

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/streams/internal/plan"
)

// RebalanceTimeout is the time for giving up a task: Java's max.poll.interval.ms.
const RebalanceTimeout = 5 * time.Minute

// mergeTag is the client tag of a member that understands stamps and the positions of lanes.
const mergeTag = "gregor.merge"

// The epochs with which a member leaves for good, or until it returns.
const (
	LeaveEpoch       = -1
	StaticLeaveEpoch = -2
)

var (
	// ErrConflict is wrapped by the error of Conflict.
	ErrConflict = errors.New("is used by a program with another topology or group protocol")
	// ErrTopologyFixed is the cause of a conflict if the coordinator does not replace the topology of the group.
	ErrTopologyFixed = errors.New("the group has another topology")
)

// The status codes of StreamsGroupHeartbeatResponse.json.
const (
	staleTopology = iota
	missingSourceTopics
	incorrectlyPartitionedTopics
	missingInternalTopics
	shutdownApplication
	assignmentDelayed
)

// View is what a member knows about its group. Its maps and slices are immutable.
type View struct {
	ID      string
	Epoch   int32
	Tasks   Tasks
	Routes  []Route
	Waiting string // why the assignment is not complete
	Copied  bool   // Another member has the same process id.
	Mixed   bool   // A member cannot merge upstream tasks by time.
}

// Streams is a member of a streams group. After an error of Receive it is replaced by one with a new ID.
type Streams struct {
	View
	Plan     *plan.Plan
	Process  string
	Instance string // It is empty unless the member is static.
	Endpoint string // host:port, or empty
	Interval time.Duration

	routesEpoch int32
	unanswered  int // requests since the last response
}

// Request returns the next heartbeat. It repeats all that can change, so it also replaces a lost one.
func (m *Streams) Request(owned Tasks, progress map[Task]Progress) *kmsg.StreamsGroupHeartbeatRequest {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group = m.Plan.App
	req.MemberID = m.ID
	req.MemberEpoch = m.Epoch
	req.EndpointInformationEpoch = m.routesEpoch
	req.ActiveTasks = owned.list(Active)
	req.StandbyTasks = owned.list(Standby)
	req.WarmupTasks = owned.list(Warmup)
	req.RebalanceTimeoutMillis = int32(RebalanceTimeout.Milliseconds())
	if m.Instance != "" {
		req.InstanceID = &m.Instance
	}
	m.unanswered++
	if m.unanswered > 1 {
		req.EndpointInformationEpoch = -1 // A new coordinator counts from the start.
	}
	if m.Epoch == 0 {
		req.Topology = Topology(m.Plan)
		req.ProcessID = &m.Process
		req.ClientTags = []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: mergeTag, Value: "1"}}
	}
	if host, port, err := SplitEndpoint(m.Endpoint); err == nil {
		req.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: host, Port: port}
	}
	for _, id := range Sorted(progress) {
		o := kmsg.TaskOffset{SubtopologyID: strconv.Itoa(id.Subtopology), Partition: id.Partition, Offset: progress[id].Offset}
		req.TaskOffsets = append(req.TaskOffsets, o)
		o.Offset = progress[id].End
		if o.Offset >= 0 {
			req.TaskEndOffsets = append(req.TaskEndOffsets, o)
		}
	}
	return req
}

// SplitEndpoint parses an address at which other members can reach this one.
func SplitEndpoint(endpoint string) (string, uint16, error) {
	host, text, _ := net.SplitHostPort(endpoint) // Both are empty after an error.
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 || host == "" || net.ParseIP(host).IsUnspecified() {
		return "", 0, fmt.Errorf("other instances cannot connect to %q: set Config.Advertise to this instance's host:port", endpoint)
	}
	return host, uint16(port), nil
}

func (t Tasks) list(role Role) []kmsg.TaskIDs {
	all := []kmsg.TaskIDs{}
	for _, id := range Sorted(t) {
		if t[id] != role {
			continue
		}
		if sub := strconv.Itoa(id.Subtopology); len(all) == 0 || all[len(all)-1].SubtopologyID != sub {
			all = append(all, kmsg.TaskIDs{SubtopologyID: sub})
		}
		last := &all[len(all)-1]
		last.Partitions = append(last.Partitions, id.Partition)
	}
	return all
}

// Conflict explains that the group belongs to another program.
func Conflict(app string, cause error) error {
	return fmt.Errorf("the application id %q %w: to replace that program and keep its state and offsets, stop all its instances, "+
		"and wait until `gregor streams describe %s` shows no members; to run both, give this one a new name: %w", app, ErrConflict, app, cause)
}

// Receive applies the response to the last request.
func (m *Streams) Receive(resp *kmsg.StreamsGroupHeartbeatResponse) error {
	if err := m.refusal(resp); err != nil {
		return err
	}
	if m.unanswered > 1 && resp.MemberEpoch != m.Epoch && resp.ActiveTasks == nil {
		// Kafka sends an assignment only once.
		return fmt.Errorf("an assignment may have been lost: %w", kerr.FencedMemberEpoch)
	}
	m.Epoch = resp.MemberEpoch
	m.Waiting = ""
	m.unanswered = 0
	m.Interval = time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond
	for _, s := range resp.Status {
		switch s.StatusCode {
		case staleTopology:
			return Conflict(m.Plan.App, errors.New(s.StatusDetail))
		case incorrectlyPartitionedTopics:
			return fmt.Errorf("a topic has the wrong number of partitions: reset the application or give it a new name: %s", s.StatusDetail)
		case shutdownApplication:
			return errors.New(s.StatusDetail)
		case missingSourceTopics, missingInternalTopics, assignmentDelayed:
			m.Waiting = s.StatusDetail
		}
	}
	m.routesEpoch = resp.EndpointInformationEpoch
	if resp.PartitionsByUserEndpoint != nil {
		m.Routes = m.routes(resp)
	}
	if resp.ActiveTasks == nil {
		return nil
	}
	m.Tasks = Tasks{}
	return errors.Join(m.add(Standby, resp.StandbyTasks), m.add(Warmup, resp.WarmupTasks), m.add(Active, resp.ActiveTasks))
}

func (m *Streams) refusal(resp *kmsg.StreamsGroupHeartbeatResponse) error {
	err := kerr.ErrorForCode(resp.ErrorCode)
	if err != nil && resp.ErrorMessage != nil {
		err = fmt.Errorf("%s (%w)", *resp.ErrorMessage, err)
	}
	switch {
	case errors.Is(err, kerr.GroupIDNotFound) && m.Epoch > 0:
		return fmt.Errorf("the group was deleted: %w", kerr.UnknownMemberID)
	case errors.Is(err, kerr.GroupIDNotFound), errors.Is(err, kerr.StreamsInvalidTopologyEpoch), errors.Is(err, kerr.StreamsTopologyFenced):
		return Conflict(m.Plan.App, err)
	// Style exception: the broker has no error code of its own for a changed topology.
	case errors.Is(err, kerr.InvalidRequest) && strings.Contains(err.Error(), "Topology updates"):
		return Conflict(m.Plan.App, ErrTopologyFixed)
	}
	return err
}

func (m *Streams) add(role Role, list []kmsg.TaskIDs) error {
	for _, ids := range list {
		sub, err := strconv.Atoi(ids.SubtopologyID)
		if err != nil {
			return Conflict(m.Plan.App, err)
		}
		for _, p := range ids.Partitions {
			m.Tasks[Task{sub, p}] = role
		}
	}
	return nil
}

func (m *Streams) routes(resp *kmsg.StreamsGroupHeartbeatResponse) (routes []Route) {
	for _, e := range resp.PartitionsByUserEndpoint {
		tasks := Tasks{}
		add := func(role Role, topic string, partitions []int32) {
			sub := slices.IndexFunc(m.Plan.Subtopologies, func(s *plan.Subtopology) bool {
				return slices.ContainsFunc(s.Sources, func(t *plan.Topic) bool { return t.Name == topic })
			})
			for _, p := range partitions {
				tasks[Task{sub, p}] = role
			}
		}
		for _, t := range e.StandbyPartitions {
			add(Standby, t.Topic, t.Partitions)
		}
		for _, t := range e.ActivePartitions {
			add(Active, t.Topic, t.Partitions)
		}
		routes = append(routes, Route{net.JoinHostPort(e.UserEndpoint.Host, strconv.Itoa(int(e.UserEndpoint.Port))), tasks})
	}
	return routes
}
