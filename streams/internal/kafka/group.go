// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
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
	Remove(ctx context.Context, id string) error
}

type streamsGroup struct {
	*Client
	member      member.Streams
	report      Report
	coordinator *kgo.Broker
}

// StreamsGroup returns a membership in a streams group.
func (c *Client) StreamsGroup(m member.Streams, report Report) Group {
	return &streamsGroup{Client: c, member: m, report: report}
}

func (g *streamsGroup) Heartbeat(ctx context.Context) (member.View, time.Duration, error) {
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
		err = Classify(g.member.Receive(resp))
	}
	if err == nil && resp.TopologyDescriptionRequired {
		g.describe(ctx)
	}
	return g.member.View, g.member.Interval, err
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
	req.MemberEpoch = -1
	_, err := g.send(ctx, req)
	return err
}

// send finds the coordinator itself, because franz-go does not route this request.
func (g *streamsGroup) send(ctx context.Context, req *kmsg.StreamsGroupHeartbeatRequest) (*kmsg.StreamsGroupHeartbeatResponse, error) {
	if g.coordinator == nil {
		found, err := (&kmsg.FindCoordinatorRequest{CoordinatorKey: g.App}).RequestWith(ctx, g.kgo)
		if err != nil {
			return nil, err
		} else if found.ErrorCode != 0 {
			return nil, kerr.ErrorForCode(found.ErrorCode)
		}
		g.coordinator = g.kgo.Broker(int(found.NodeID))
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
