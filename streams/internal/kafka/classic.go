// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/streams/internal/member"
)

// ClassicGroup is a membership by JoinGroup and SyncGroup. Tasks keep running during a rebalance.
type ClassicGroup struct {
	*Client
	Protocol   string
	Endpoint   string
	Process    string
	Instance   string // It is empty unless the member is static (KIP-345).
	Tasks      int    // of the whole application
	Report     Report
	Assign     func([]member.Subscription) []member.Assignment
	OnMemberID func(id string) // It gets the member's ID before the member joins.

	view    member.View
	synced  bool
	claimed member.Tasks // in the last JoinGroup
	joins   int
}

func (g *ClassicGroup) instanceID() *string {
	if g.Instance == "" {
		return nil
	}
	return &g.Instance
}

// Roster implements Group. The coordinator does not understand what the members of a classic group say.
func (g *ClassicGroup) Roster(context.Context) member.Roster { return member.Roster{} }

// Heartbeat implements Group.
func (g *ClassicGroup) Heartbeat(ctx context.Context) (member.View, time.Duration, error) {
	err := g.Retry(ctx, "take part in the group", func(ctx context.Context) error {
		if !g.synced || g.released() {
			return g.join(ctx)
		}
		req := kmsg.HeartbeatRequest{Group: g.App, MemberID: g.view.ID, InstanceID: g.instanceID(), Generation: g.view.Epoch}
		resp, err := req.RequestWith(ctx, g.kgo)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if isAny(err, kerr.RebalanceInProgress, kerr.IllegalGeneration) {
			return g.join(ctx)
		}
		return err
	})
	if errors.Is(err, kerr.InconsistentGroupProtocol) {
		err = member.Conflict(g.App, err)
	}
	interval, _ := g.kgo.OptValue(kgo.HeartbeatInterval).(time.Duration)
	return g.view, interval, explainInstanceID(err, g.Instance)
}

// Lease implements Group. A rebalance, which has the same timeout, may have begun one interval earlier.
func (g *ClassicGroup) Lease() time.Duration {
	session, _ := g.kgo.OptValue(kgo.SessionTimeout).(time.Duration)
	interval, _ := g.kgo.OptValue(kgo.HeartbeatInterval).(time.Duration)
	return max(session-interval, 0)
}

// released reports whether the member has given up a task that another one waits for.
func (g *ClassicGroup) released() bool {
	owned, _ := g.Report()
	for id, role := range g.claimed {
		if role == member.Active && owned[id] != member.Active {
			return true
		}
	}
	return false
}

func (g *ClassicGroup) join(ctx context.Context) error {
	owned, progress := g.Report()
	g.synced, g.claimed = false, owned
	g.joins++
	metadata, err := json.Marshal(member.Subscription{
		Endpoint: g.Endpoint, Owned: owned, Progress: progress, Process: g.Process, Rejoined: g.Instance != "" && g.joins > 1,
		CanMerge: true,
	})
	if err != nil {
		return err
	}
	session, _ := g.kgo.OptValue(kgo.SessionTimeout).(time.Duration)
	req := kmsg.JoinGroupRequest{
		Group: g.App, MemberID: g.view.ID, InstanceID: g.instanceID(), ProtocolType: member.ProtocolType,
		SessionTimeoutMillis: int32(session.Milliseconds()), RebalanceTimeoutMillis: int32(session.Milliseconds()),
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: g.Protocol, Metadata: metadata}},
	}
	resp, err := req.RequestWith(ctx, g.kgo)
	if err != nil {
		return err
	}
	if g.view.ID == "" && resp.MemberID != "" {
		g.view.ID = resp.MemberID
		g.OnMemberID(g.view.ID)
		if resp.ErrorCode == kerr.MemberIDRequired.Code {
			return g.join(ctx)
		}
	}
	if resp.ErrorCode != 0 {
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	return g.sync(ctx, resp)
}

func (g *ClassicGroup) sync(ctx context.Context, joined *kmsg.JoinGroupResponse) (err error) {
	req := kmsg.SyncGroupRequest{
		Group: g.App, MemberID: g.view.ID, Generation: joined.Generation, ProtocolType: new(member.ProtocolType),
		Protocol: &g.Protocol, InstanceID: g.instanceID(),
	}
	if len(joined.Members) > 0 {
		if req.GroupAssignment, err = g.lead(joined.Members); err != nil {
			return err
		}
	}
	resp, err := req.RequestWith(ctx, g.kgo)
	if err != nil {
		return err
	}
	if resp.ErrorCode != 0 {
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	var a member.Assignment
	if err := json.Unmarshal(resp.MemberAssignment, &a); err != nil {
		return err
	}
	g.view.Epoch = joined.Generation
	g.view.Tasks = a.Tasks
	g.view.Routes = a.Routes
	g.view.Copied = a.Copied
	g.view.Mixed = !a.Merge
	// A static member that returns gets its last assignment without a rebalance, even if that needs another round.
	// The member may also have been the last one to be upgraded.
	g.synced = g.Instance == "" || g.joins > 1 || (a.Serves(g.Tasks, g.Endpoint) && a.Merge)
	return nil
}

func (g *ClassicGroup) lead(members []kmsg.JoinGroupResponseMember) (all []kmsg.SyncGroupRequestGroupAssignment, _ error) {
	subscriptions := make([]member.Subscription, len(members))
	for i, m := range members {
		if err := json.Unmarshal(m.ProtocolMetadata, &subscriptions[i]); err != nil {
			return nil, err
		}
	}
	for i, a := range g.Assign(subscriptions) {
		encoded, err := json.Marshal(a)
		if err != nil {
			return nil, err
		}
		all = append(all, kmsg.SyncGroupRequestGroupAssignment{MemberID: members[i].MemberID, MemberAssignment: encoded})
	}
	return all, nil
}

// Remove implements Group.
func (g *ClassicGroup) Remove(ctx context.Context, id string) error {
	if g.Instance != "" {
		return nil
	}
	return g.leaveClassic(ctx, id)
}

func (c *Client) leaveClassic(ctx context.Context, id string) error {
	req := kmsg.LeaveGroupRequest{Group: c.App, MemberID: id, Members: []kmsg.LeaveGroupRequestMember{{MemberID: id}}}
	resp, err := req.RequestWith(ctx, c.kgo)
	if err != nil {
		return err
	}
	return retriableCode(resp.ErrorCode)
}
