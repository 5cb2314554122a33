// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/streams/internal/member"
)

// Report returns the tasks that an instance owns, and how much state it has.
type Report func() (member.Tasks, map[member.Task]member.Progress)

// Group is a membership. It is used by one goroutine.
type Group interface {
	// Heartbeat joins the group or stays in it, and returns the time until the next call.
	Heartbeat(context.Context) (member.View, time.Duration, error)
	// Lease returns how long the membership lasts at least, from the start of a successful Heartbeat.
	Lease() time.Duration
	// Remove makes one attempt to remove a member: this one, or its predecessor.
	// A static member keeps its place for its successor.
	Remove(ctx context.Context, id string) error
	// Roster makes one attempt to learn about the group before joining it. It is empty if that fails.
	Roster(context.Context) member.Roster
}

type streamsGroup struct {
	*Client
	member      member.Streams
	report      Report
	coordinator *kgo.Broker
	vacated     bool
	surveyAt    time.Time // when to look at the other members again
}

// StreamsGroup returns a membership in a streams group.
func (c *Client) StreamsGroup(m member.Streams, report Report) Group {
	return &streamsGroup{Client: c, member: m, report: report}
}

// RefusesStreamsGroup tells whether the coordinator refuses a streams group for the application although the cluster has the feature.
// Brokers do that if group.coordinator.rebalance.protocols leaves the protocol out. It waits for the coordinator, because all
// instances must choose the same protocol. Other refusals are left for the join to report.
func (c *Client) RefusesStreamsGroup(ctx context.Context) (refused bool, err error) {
	err = c.Retry(ctx, "reach the group coordinator", func(ctx context.Context) error {
		g := streamsGroup{Client: c}
		err := g.locate(ctx)
		if errors.Is(err, kerr.GroupAuthorizationFailed) {
			return nil
		}
		if err != nil {
			return err
		}

		resp, err := (&kmsg.StreamsGroupDescribeRequest{Groups: []string{c.App}}).RequestWith(ctx, g.coordinator)
		if err != nil || len(resp.Groups) != 1 {
			return err
		}
		refused = resp.Groups[0].ErrorCode == kerr.UnsupportedVersion.Code
		return retriableCode(resp.Groups[0].ErrorCode)
	})
	return refused, err
}

func (g *streamsGroup) Heartbeat(ctx context.Context) (member.View, time.Duration, error) {
	before := g.member.View
	var resp *kmsg.StreamsGroupHeartbeatResponse
	err := g.Retry(ctx, "reach the group coordinator", func(ctx context.Context) (err error) {
		owned, progress := g.report()
		if !g.TaskOffsets {
			progress = nil
		}
		resp, err = g.send(ctx, g.member.Request(owned, progress))
		return err
	})
	if err == nil {
		err = explainInstanceID(Classify(g.member.Receive(resp)), g.member.Instance)
	}
	if errors.Is(err, member.ErrTopologyFixed) && !g.vacated && g.vacate(ctx) == nil {
		return g.Heartbeat(ctx)
	}
	if err == nil && resp.TopologyDescriptionRequired {
		g.describe(ctx)
	}
	if err == nil && len(g.member.Plan.Merged) > 0 {
		g.survey(ctx, before)
	}
	return g.member.View, g.member.Interval, err
}

// survey finds out whether all members can merge. A new member changes the epoch or the tasks of the others.
// A static member that returns with another release may change neither, so the survey is also repeated now and then.
func (g *streamsGroup) survey(ctx context.Context, before member.View) {
	const every = time.Minute
	if g.member.Epoch == before.Epoch && maps.Equal(g.member.Tasks, before.Tasks) && time.Now().Before(g.surveyAt) {
		return
	}

	g.surveyAt = time.Time{}
	if roster := g.Roster(ctx); len(roster.Processes) > 0 {
		g.member.Mixed, g.surveyAt = roster.Mixed, time.Now().Add(every)
	}
}

// vacate makes an empty group forget its topology, which Apache Kafka does not replace. The request of a classic
// member turns an empty group into a classic one with the same offsets, and is refused if the group has members.
func (g *streamsGroup) vacate(ctx context.Context) error {
	g.vacated = true
	session, _ := g.kgo.OptValue(kgo.SessionTimeout).(time.Duration)
	req := kmsg.JoinGroupRequest{
		Group: g.App, ProtocolType: member.ProtocolType, Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "vacate"}},
		SessionTimeoutMillis: int32(session.Milliseconds()), RebalanceTimeoutMillis: int32(session.Milliseconds()),
	}
	resp, err := req.RequestWith(ctx, g.kgo)
	if err != nil {
		return err
	}
	if resp.MemberID == "" {
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	return g.leaveClassic(ctx, resp.MemberID)
}

// explainInstanceID adds the cause to the errors of static members.
func explainInstanceID(err error, id string) error {
	switch {
	case errors.Is(err, kerr.UnreleasedInstanceID):
		return RollbackError{fmt.Errorf("Config.InstanceID %q belongs to an instance that runs, or that was killed and whose session has not expired yet: %w", id, err)}
	case errors.Is(err, kerr.FencedInstanceID):
		return fmt.Errorf("another instance has started with Config.InstanceID %q: give each its own: %w", id, err)
	}
	return err
}

func (g *streamsGroup) Roster(ctx context.Context) member.Roster {
	if g.locate(ctx) != nil {
		return member.Roster{}
	}
	resp, err := (&kmsg.StreamsGroupDescribeRequest{Groups: []string{g.App}}).RequestWith(ctx, g.coordinator)
	if err != nil || len(resp.Groups) != 1 || resp.Groups[0].ErrorCode != 0 {
		return member.Roster{}
	}
	return member.RosterOf(&resp.Groups[0])
}

// Lease relies on the interval being shorter than the session timeout, which members are not told.
func (g *streamsGroup) Lease() time.Duration { return g.member.Interval }

func (g *streamsGroup) describe(ctx context.Context) {
	req := kmsg.StreamsGroupTopologyDescriptionUpdateRequest{
		Group: g.App, MemberID: g.member.ID, TopologyDescription: member.Description(g.member.Plan),
	}
	resp, err := req.RequestWith(ctx, g.coordinator)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil && ctx.Err() == nil {
		g.Log.Warn("cannot send the description of the topology; tools will not show its operators", "error", err)
	}
}

func (g *streamsGroup) Remove(ctx context.Context, id string) error {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group = g.App
	req.MemberID = id
	req.MemberEpoch = member.LeaveEpoch
	if g.member.Instance != "" {
		req.InstanceID = &g.member.Instance
		req.MemberEpoch = member.StaticLeaveEpoch
	}
	_, err := g.send(ctx, req)
	return err
}

// locate finds the coordinator, because franz-go does not route the requests of streams groups.
func (g *streamsGroup) locate(ctx context.Context) error {
	if g.coordinator != nil {
		return nil
	}
	found, err := (&kmsg.FindCoordinatorRequest{CoordinatorKey: g.App}).RequestWith(ctx, g.kgo)
	if err != nil {
		return err
	}
	if found.ErrorCode != 0 {
		return kerr.ErrorForCode(found.ErrorCode)
	}
	g.coordinator = g.kgo.Broker(int(found.NodeID))
	return nil
}

func (g *streamsGroup) send(ctx context.Context, req *kmsg.StreamsGroupHeartbeatRequest) (*kmsg.StreamsGroupHeartbeatResponse, error) {
	if err := g.locate(ctx); err != nil {
		return nil, err
	}
	resp, err := req.RequestWith(ctx, g.coordinator)
	if err == nil {
		err = retriableCode(resp.ErrorCode)
	}
	if err != nil {
		g.coordinator = nil
	}
	return resp, err
}

// retriableCode returns the error of a code only if it is retriable.
func retriableCode(code int16) error {
	if err, ok := errors.AsType[*kerr.Error](kerr.ErrorForCode(code)); ok && err.Retriable {
		return err
	}
	return nil
}
