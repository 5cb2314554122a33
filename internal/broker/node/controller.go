// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"math/rand/v2"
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
	"gregor/internal/broker/meta/schema"
	"gregor/internal/broker/node/authn"
	"gregor/internal/broker/node/authz"
	"gregor/internal/broker/node/balancer"
	"gregor/internal/broker/node/join"
	"gregor/internal/broker/node/peers"
	"gregor/internal/broker/node/quotas"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/broker/node/topics"
	"gregor/internal/config"
)

// controlPlane is this node's controller, and the client of whichever controller is active. Every node has
// both; the controller acts only while the node leads the quorum.
//
// The start calls prepare before the quorum is open, and start after it.
type controlPlane struct {
	env
	entry     *join.Entry
	self      *identity
	connector *peers.Connector
	access    *authz.Authorization
	quotas    *quotas.Set
	quorum    *quorumMember
	takeover  *takeover.Takeover
	policies  plan.Policies

	controller *controller.Controller
	members    *controller.Members
	service    *controllerapi.Service
	client     *controllerapi.Client
	ids        *controllerapi.ProducerIDs
	balancer   *balancer.Balancer
	// formerLeader is the last active controller other than this node, -1: unknown.
	formerLeader      atomic.Int32
	stopAwaitingRules func() // nil: awaitRules was not started
	// storesLowestLevel tells that the stored metadata log had reached meta.BaseLevel at the start. Until a leader is elected, the
	// images of all nodes may be older than that. It is set before the quorum opens.
	storesLowestLevel bool
}

// diskNames returns the strictest rules of the node's open directories, because a log may be placed in any of them.
func (cp *controlPlane) diskNames() (names plan.DiskNames) {
	for _, d := range cp.quorum.dirs.All() {
		rules := d.NameRules()
		names.IgnoresCase = names.IgnoresCase || rules.IgnoresCase
		if rules.ReservesDevices {
			names.IsReserved = rules.Reserves
		}
	}
	return names
}

// prepare makes the controller and the service for requests to it.
func (cp *controlPlane) prepare() {
	b := cp.live.Broker()
	cp.formerLeader.Store(-1)
	cp.controller = controller.New(controller.Config{
		BootstrapRecords: cp.initialRecords, LowestLevel: cp.lowestLevel(), Now: cp.now, Clock: cp.clock,
		Fault: func(name string, err error) {
			cp.log.Error("controller contradicts itself", "request", name, "error", err)
		},
	})
	replicate, _, _ := cp.live.Settings().Written(config.ReplicateByDefault)
	env := plan.Env{
		Random: rand.NewPCG(rand.Uint64(), rand.Uint64()), Schema: schema.Schema{Live: cp.live},
		Partitions: b.Creation.NumPartitions, Replication: max(b.Creation.AutoReplication, 1),
		ReplicationIsUnset: b.Creation.AutoReplication < 0, ReplicateByDefault: config.IsTrue(replicate),
		Supported: cp.self.features, Voters: cp.quorum.voterIDs, Node: b.NodeID, Authorizer: b.Security.Authorizer,
		Policies: cp.policies, Disks: cp.diskNames(),
	}
	cp.members = cp.newMembers(env)
	cp.service = controllerapi.NewService(cp.controller, cp.members, env)
	cp.service.Measure = api.Measure
	cp.service.Rights = cp.access.RightsOf
	cp.service.Quota = cp.quotas.Mutation
	cp.service.Tokens = authn.TokenIssuer(b)
	cp.service.Now = cp.stamp
	cp.service.Times = leaseTimes(b.Quorum)
	cp.service.DeletionDisabled = !b.Creation.DeleteEnabled
	cp.service.RightsKnown = cp.access.Loaded
	cp.service.FoundingWaits = cp.quorum.foundingWaits
	cp.service.AbandonedFounding = cp.live.Settings().AbandonedFounding() != 0
}

// start starts the controller and makes the client.
func (cp *controlPlane) start() {
	b := cp.live.Broker()
	cp.controller.Start(cp.quorum.raft)
	cp.members.Start()
	cp.client = controllerapi.New(controllerapi.Config{
		Node: b.NodeID, Local: cp.service, Follower: cp.quorum.raft,
		Location: controllerLocation{
			nodeID: b.NodeID, changed: cp.quorum.raft.LeaderChanged, leader: cp.quorum.heardLeader, former: &cp.formerLeader,
		},
		Peer: cp.connector.ToControllers(), Timeout: b.RequestTimeout, Caller: api.CallerOf, Groups: api.GroupsOf,
		ClientID: cp.quotas.ForwardedID, Times: leaseTimes(b.Quorum),
	})
	cp.ids = controllerapi.NewProducerIDs(cp.client)
}

func (cp *controlPlane) startBalancer() {
	cp.balancer = balancer.Start(balancer.Config{
		Settings: cp.live.Broker, Image: cp.image.Load, Active: cp.controller.Active, Do: cp.client.Do, Log: cp.log,
		JustStarted: cp.members.JustStarted,
	})
}

// close stops the controller and its clients.
func (cp *controlPlane) close() {
	if cp.stopAwaitingRules != nil {
		cp.stopAwaitingRules()
	}
	if cp.balancer != nil {
		cp.balancer.Close()
	}
	if cp.controller != nil {
		cp.controller.Close()
	}
	if cp.members != nil {
		cp.members.Close()
	}
	if cp.client != nil {
		cp.client.Close()
	}
}

// initialRecords are the first records of a new cluster: its id, feature levels, users and
// controllers.
func (cp *controlPlane) initialRecords() []meta.Record {
	records := []meta.Record{meta.ClusterRecord{ID: cp.entry.Cluster, Created: cp.now().UnixMilli()}}
	for _, f := range cp.self.features {
		records = append(records, meta.FeatureRecord{Name: f.Name, Level: cp.initialLevel(f)})
	}
	// The setting is the same for all brokers, because the controller and the leaders must
	// agree on which replicas are eligible leaders.
	if v, ok := cp.live.Broker().TopicDefault(topics.MinISR); ok {
		records = append(records, meta.ConfigRecord{Resource: meta.Resource{Type: meta.BrokerResource}, Key: topics.MinISR, Value: &v})
	}
	if _, _, isChosen := cp.live.Settings().Written(config.ReplicateByDefault); !isChosen {
		records = append(records, plan.FoundingSettings(len(cp.entry.Voters))...)
	}
	for _, u := range cp.entry.Users {
		records = append(records, u)
	}
	for _, v := range cp.entry.Voters {
		if len(v.Endpoints) > 0 {
			records = append(records, meta.ControllerRecord{
				Controller: meta.Controller{ID: v.ID, Directory: v.Directory, Endpoints: v.Endpoints},
			})
		}
	}
	return records
}

// initialLevel is the level of f in a new cluster.
func (cp *controlPlane) initialLevel(f meta.FeatureRange) int16 {
	level, told := cp.entry.Levels[f.Name]
	if !told {
		return f.Max
	}

	nearest := min(max(level, f.Min), f.Max)
	if nearest != level {
		cp.log.Warn("the metadata directory was formatted with a level that this program does not support, so the nearest is taken",
			"feature", f.Name, "level", level, "taken", nearest)
	}
	return nearest
}

// inService tells whether this broker cannot have been fenced yet, according to its heartbeats.
func (cp *controlPlane) inService() bool { return cp.client.InService(cp.controller.Active()) }

// leaseTimes returns the times of a controller with these settings.
func leaseTimes(q config.Quorum) controllerapi.LeaseTimes {
	return controllerapi.NewLeaseTimes(q.BrokerSession, join.ElectionTick(q)*join.ElectionTicks)
}

// registerController registers this controller with the active one, if that does not know it
// yet. The registration of a broker includes that of its controller, which can be removed since.
func (cp *controlPlane) registerController(ctx context.Context) error {
	if err := cp.refuseOlderBeforeVoting(ctx); err != nil {
		return err
	}

	own, img := cp.self.asController(), cp.image.Load()
	c := img.Controller(own.ID)
	if cp.live.Broker().IsBroker && (c != nil || img.Broker(own.ID) == nil) {
		return nil
	}
	if img.ClusterID() == "" || (c != nil && c.Incarnation == own.Incarnation && c.Directory == own.Directory) {
		return nil
	}
	return cp.client.RegisterController(ctx, *own)
}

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
func (cp *controlPlane) newMembers(env plan.Env) *controller.Members {
	b := cp.live.Broker()
	log, began := cp.logs.Logger(logController), time.Now()
	return controller.NewMembers(cp.controller, controller.MembersConfig{
		Env: env, Session: b.Quorum.BrokerSession, Grace: leaseTimes(b.Quorum).Grace, TokenCheck: b.Security.Tokens.ExpiryCheck,
		Rebalance: func() time.Duration {
			if b := cp.live.Broker(); b.Quorum.LeaderRebalance {
				return cp.takeover.LeaderCheck(b.Quorum.LeaderCheck, time.Since(began))
			}
			return 0
		},
		LeadershipDelay: func() time.Duration { return cp.live.Broker().Quorum.LeadershipDelay },
		PreviousLeader:  cp.formerLeader.Load,
		Stopped:         cp.probe,
		ChecksPath:      !b.IsBroker,
		Events: controller.MemberEvents{
			Fenced: func(ids []int32, refused bool) {
				log.Warn("brokers are taken out of service", "brokers", ids, "connection_refused", refused)
			},
			StillRunning: func(id int32) {
				log.Info("a broker's heartbeat connection was closed, but the broker is there", "broker", id)
			},
			GaveWay: func(reporters []int32, partitions int) {
				log.Warn("replicas are demoted, because a disk is slow or hangs, a broker is unreachable, a log has gaps, or a key index is incomplete", "reported_by", reporters, "partitions", partitions)
			},
			Preferred: func(partitions int) {
				log.Info("leaders go back to their preferred replicas", "partitions", partitions)
			},
		},
	})
}

// probe tells whether a broker's process has ended: its host refuses connections to the
// inter-broker listener.
func (cp *controlPlane) probe(ctx context.Context, b *meta.Broker) bool {
	e, ok := interBrokerEndpoint(b, cp.live.Broker().ListenerOfBrokers)
	if !ok {
		return false
	}
	return cp.connector.PortRefuses(ctx, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
}

// interBrokerEndpoint returns the endpoint at which other brokers reach b. A node that is only a controller may not know the
// name of that listener. It does not guess among several, because the address of another listener may lead elsewhere from here.
func interBrokerEndpoint(b *meta.Broker, listener string) (meta.Endpoint, bool) {
	if listener == "" && len(b.Endpoints) == 1 {
		return b.Endpoints[0], true
	}
	return b.Endpoint(listener)
}

// controllerService adapts controllerapi.Service to package api.
type controllerService struct{ s *controllerapi.Service }

var _ api.ControllerService = controllerService{}

func (s controllerService) Serve(ctx context.Context, c *api.Call, req kmsg.Request) (kmsg.Response, error) {
	resp, _, err := s.s.Serve(ctx, req, controllerapi.Caller{
		Principal: c.Principal(), Host: c.Host(), Groups: api.GroupsOf(ctx), Conn: c.Conn, Context: ctx,
	})
	return resp, err
}

func (s controllerService) Forward(conn context.Context, c *api.Call, body []byte) []byte {
	return s.s.Forward(conn, body, c.Conn)
}

func (s controllerService) Envelope(conn context.Context, _ *api.Call, req *kmsg.EnvelopeRequest) (*kmsg.EnvelopeResponse, error) {
	return s.s.Envelope(conn, req)
}
