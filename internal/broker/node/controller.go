// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/controllerapi"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/controller"
	"gregor/internal/broker/meta/plan"
)

// controllerLocation implements controllerapi.ControllerLocation.
type controllerLocation struct {
	nodeID  int32
	changed func() <-chan struct{} // closed when the leader of the quorum changes
	leader  func() (id int32, addr string, ok bool)
	former  *atomic.Int32 // the last active controller other than this node
}

func (l controllerLocation) Controller() (int32, <-chan struct{}) {
	moved := l.changed()
	id, _, ok := l.leader()
	if !ok {
		return -1, moved
	}
	if id != l.nodeID {
		l.former.Store(id)
	}
	return id, moved
}

func (l controllerLocation) Address(id int32) (string, error) {
	leader, addr, ok := l.leader()
	if !ok || leader != id {
		return "", fmt.Errorf("node %d is not the active controller", id)
	}
	return addr, nil
}

// newMembers makes the controller's Members.
func (n *Node) newMembers(env plan.Env) *controller.Members {
	b := n.live.Broker()
	log := n.logs.Logger(logController)
	return controller.NewMembers(n.controller, controller.MembersConfig{
		Env: env, Session: b.Quorum.BrokerSession, TokenCheck: b.Security.Tokens.ExpiryCheck,
		Rebalance: func() time.Duration {
			if b := n.live.Broker(); b.Quorum.LeaderRebalance {
				return b.Quorum.LeaderCheck
			}
			return 0
		},
		PreviousLeader: n.formerLeader.Load,
		Stopped:        n.probe,
		Events: controller.MemberEvents{
			Fenced: func(ids []int32, refused bool) {
				log.Warn("brokers are taken out of service", "brokers", ids, "connection_refused", refused)
			},
			StillRunning: func(id int32) {
				log.Info("a broker's heartbeat connection was closed, but the broker is there", "broker", id)
			},
			Preferred: func(partitions int) {
				log.Info("leaders go back to their preferred replicas", "partitions", partitions)
			},
		},
	})
}

// probe tells whether a broker's process has ended: its host refuses connections to the
// inter-broker listener.
func (n *Node) probe(ctx context.Context, b *meta.Broker) bool {
	e, ok := b.Endpoint(n.live.Broker().InterBrokerListener)
	if !ok {
		return false
	}
	return n.portRefuses(ctx, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
}

// controllerService adapts controllerapi.Service to package api.
type controllerService struct{ s *controllerapi.Service }

var _ api.ControllerService = controllerService{}

func (s controllerService) Serve(ctx context.Context, c *api.Call, req kmsg.Request) (kmsg.Response, error) {
	resp, _, err := s.s.Serve(ctx, req, controllerapi.Caller{Principal: c.Principal(), Host: c.Host(), Groups: api.GroupsOf(ctx), Conn: c.Conn, Context: ctx})
	return resp, err
}

func (s controllerService) Forward(conn context.Context, c *api.Call, body []byte) []byte {
	return s.s.Forward(conn, body, c.Conn)
}

func (s controllerService) Envelope(conn context.Context, _ *api.Call, req *kmsg.EnvelopeRequest) (*kmsg.EnvelopeResponse, error) {
	return s.s.Envelope(conn, req)
}

// forwardedGroups returns the groups of the client whose request goes to the controller. Below the
// level with ACLs they mean nothing, and the controller may not know their format.
func (n *Node) forwardedGroups(ctx context.Context) []string {
	groups := api.GroupsOf(ctx)
	if len(groups) == 0 || n.Image().Level() < meta.SecurityLevel {
		return nil
	}
	return groups
}

// controllerEndpoints are this node's endpoints as a controller.
func (n *Node) controllerEndpoints() []meta.Endpoint {
	b := n.live.Broker()
	if len(b.AdvertisedControllers) > 0 {
		return endpoints(n.listeners.resolve(b.AdvertisedControllers))
	}
	var out []meta.Endpoint
	for _, e := range endpoints(n.Advertised()) {
		if e.Listener == b.InterBrokerListener {
			out = append(out, e)
		}
	}
	return out
}

// asController is this node's registration as a controller, nil if it has no such role.
func (n *Node) asController() *meta.Controller {
	if !n.live.Broker().IsController {
		return nil
	}
	return &meta.Controller{ID: n.live.Broker().NodeID, Directory: n.entry.voter.ID, Incarnation: n.entry.incarnation,
		Endpoints: n.controllerEndpoints(), Features: n.supported()}
}
