// SPDX-License-Identifier: Apache-2.0

package groupmember

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// responseMargin is added to the time for which a coordinator may hold a request.
const responseMargin = 5 * time.Second

func (m *Member) join(ctx context.Context, protocols []Protocol, reason string) (Generation, []Peer, error) {
	ctx, cancel := context.WithTimeout(ctx, m.config.RebalanceTimeout+responseMargin)
	defer cancel()
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group = m.config.Group
	req.ProtocolType = m.config.ProtocolType
	req.MemberID = m.id
	req.Reason = &reason
	req.SessionTimeoutMillis = int32(m.config.SessionTimeout.Milliseconds())
	req.RebalanceTimeoutMillis = int32(m.config.RebalanceTimeout.Milliseconds())
	for _, p := range protocols {
		req.Protocols = append(req.Protocols, kmsg.JoinGroupRequestProtocol{Name: p.Name, Metadata: p.Metadata})
	}
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return Generation{}, nil, err
	}
	if err = kerr.ErrorForCode(resp.ErrorCode); err == nil || errors.Is(err, kerr.MemberIDRequired) {
		m.id = resp.MemberID
	}
	g := Generation{Number: resp.Generation, MemberID: resp.MemberID, LeaderID: resp.LeaderID}
	if resp.Protocol != nil {
		g.Protocol = *resp.Protocol
	}
	peers := make([]Peer, len(resp.Members))
	for i, p := range resp.Members {
		peers[i] = Peer{ID: p.MemberID, Metadata: p.ProtocolMetadata}
	}
	return g, peers, err
}

func (m *Member) sync(ctx context.Context, g Generation, assignments map[string][]byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, m.config.RebalanceTimeout+responseMargin)
	defer cancel()
	req := kmsg.NewPtrSyncGroupRequest()
	req.Group = m.config.Group
	req.MemberID = g.MemberID
	req.Generation = g.Number
	req.ProtocolType, req.Protocol = &m.config.ProtocolType, &g.Protocol
	for id, a := range assignments {
		req.GroupAssignment = append(req.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: id, MemberAssignment: a})
	}
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return nil, err
	}
	return resp.MemberAssignment, kerr.ErrorForCode(resp.ErrorCode)
}

// sendHeartbeats returns why the membership was lost. It also sends them while a join is pending, so that a
// member that is cut off then notices it within the session timeout, not the rebalance timeout.
func (m *Member) sendHeartbeats(ctx context.Context) error {
	ticker := time.NewTicker(m.config.HeartbeatInterval)
	defer ticker.Stop()
	expires := time.Now().Add(m.config.SessionTimeout)
	for {
		select {
		case <-ticker.C:
		case <-time.After(time.Until(expires)):
			return fmt.Errorf("the coordinator of group %s has not responded for %v", m.config.Group, m.config.SessionTimeout)
		case <-ctx.Done():
			return ctx.Err()
		}
		sent := time.Now()
		if g := m.current.Load(); g != nil {
			switch err := m.heartbeat(ctx, g, expires); {
			case errors.Is(err, kerr.UnknownMemberID):
				return err
			case errors.Is(err, kerr.RebalanceInProgress), errors.Is(err, kerr.IllegalGeneration):
				m.markOutdated(g)
			case err != nil:
				continue
			}
		}
		expires = sent.Add(m.config.SessionTimeout)
	}
}

// markOutdated tells Run that g has ended. Only the goroutine of the heartbeats calls it.
func (m *Member) markOutdated(g *Generation) {
	select {
	case <-m.outdated:
	default:
	}
	m.outdated <- g
}

func (m *Member) heartbeat(ctx context.Context, g *Generation, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group = m.config.Group
	req.MemberID = g.MemberID
	req.Generation = g.Number
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

func (m *Member) leave(ctx context.Context) {
	if m.id == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID = m.config.Group, m.id
	req.Members = []kmsg.LeaveGroupRequestMember{{MemberID: m.id}}
	if _, err := req.RequestWith(ctx, m.client); err != nil {
		m.config.Log.Info("could not leave the group; the session will expire", "error", err)
	}
}
