// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
	"gregor/internal/broker/quorum/observer"
	"gregor/internal/broker/quorum/transport"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/protocol/wire"
	"gregor/internal/protocol/wire/peer"
)

// quorumRoutes are the private requests of the quorum. They are served as soon as the node
// listens.
func (n *Node) quorumRoutes() []api.Route {
	handshake := api.Private(kmsg.Key(discovery.Key), n.serveHandshake)
	logged := &handshakeFailures{}
	handshake.Denied = func(c *api.Call, body []byte) []byte { return n.denyHandshake(c, body, logged) }
	return []api.Route{
		api.Private(kmsg.Key(transport.StepKey), n.serveRaft),
		api.Private(kmsg.Key(transport.ChunkKey), n.serveRaft),
		handshake,
		api.Private(kmsg.Key(quorum.FetchKey), n.serveFetch).Parks(),
		api.Private(keyActAs, serveActAs),
		api.Private(keyVerify, n.services.serveVerify),
		api.Private(keyServiceURL, n.services.serveURL),
	}
}

func private(body []byte) wire.Reply { return wire.Reply{Body: body, Flexible: true} }

func (n *Node) serveRaft(_ context.Context, c *api.Call, body []byte) (wire.Reply, wire.Pending) {
	r := n.receiver.Load()
	if r == nil {
		return private(transport.NotReady("its metadata log is not open yet")), nil
	}
	answer, err := r.Serve(c.Key, body)
	if err != nil {
		return wire.Reply{None: true, Close: true, Why: err.Error()}, nil
	}
	return private(answer), nil
}

func (n *Node) serveHandshake(_ context.Context, _ *api.Call, body []byte) (wire.Reply, wire.Pending) {
	m := n.entry.discovery.Load()
	g, err := discovery.Decode(body)
	if err != nil || m == nil {
		return wire.Reply{None: true, Close: true, Why: fmt.Sprint("handshake: ", err)}, nil
	}
	return private(m.Answer(g).Append(nil)), nil
}

func (n *Node) serveFetch(ctx context.Context, _ *api.Call, body []byte) (wire.Reply, wire.Pending) {
	q, err := quorum.DecodeFetchRequest(body)
	if err != nil || n.receiver.Load() == nil {
		return wire.Reply{None: true, Close: true, Why: fmt.Sprint("fetch: ", err)}, nil
	}
	return private(n.quorum.ServeFetch(ctx, q).Append(nil)), nil
}

// startRaftSender makes the transport to other voters.
func (n *Node) startRaftSender() {
	b := n.live.Broker()
	log := n.logs.Logger(logQuorum)
	n.raftSender = transport.New(transport.Config{
		Cluster: n.entry.cluster, Peer: n.peerConfig(), Timeout: b.Quorum.RequestTimeout,
		Address: func(id uint64) (string, error) {
			v, ok := n.quorum.Membership().Voter(id)
			if !ok {
				return "", fmt.Errorf("%x is no voter", id)
			}
			return n.voterAddr(v)
		},
		PortRefuses: n.portRefuses, Tick: electionTick(b.Quorum),
		StateChanged: func(id uint64, err error) {
			v, _ := n.quorum.Membership().Voter(id)
			if err != nil {
				log.Warn("a controller does not answer", "controller", v.ID, "error", err)
			} else {
				log.Info("a controller answers", "controller", v.ID)
			}
		},
	})
}

// openQuorum opens the metadata log and starts the quorum's Node.
func (n *Node) openQuorum() error {
	b := n.live.Broker()
	q := b.Quorum
	log, err := n.dirs.Metadata().Open(metadataLog, metadataID, storage.LogConfig{
		Create: true, Durable: true, Reserve: true,
		SegmentBytes: int64(q.SegmentBytes), SegmentAge: q.SegmentAge, Retention: -1, FileDeleteDelay: -1,
	})
	if err != nil {
		return err
	}
	n.quorum, err = quorum.Open(quorum.Config{
		NodeID: b.NodeID, Directory: n.entry.voter.ID, FS: n.fs, Cluster: n.entry.cluster, Voters: n.entry.voters, Transport: n.raftSender,
		Dir: n.entry.metadataPath(), Log: log,
		Publish: n.publish, Controller: n.controller, Events: n.quorumEvents(),
		SnapshotBytes: q.SnapshotBytes, SnapshotAge: q.SnapshotInterval,
		Tick: electionTick(q), ElectionTicks: electionTicks, HeartbeatTicks: 2,
	})
	return err
}

// connectQuorum connects the quorum's Node with other nodes.
func (n *Node) connectQuorum() {
	n.receiver.Store(transport.NewReceiver(n.entry.cluster, n.quorum.Step))
	n.raftSender.Start(n.quorum)
	n.startLocator()
	n.entry.discovery.Load().SetVoters(func() []quorum.Voter { return n.quorum.Membership().Voters })
	n.controllers = peer.NewPool(n.peerConfig(), func(id int32) (string, error) {
		v, ok := n.quorum.Membership().ByID(id)
		if !ok {
			if v, ok = n.quorum.Leader(); !ok || v.ID != id {
				return "", fmt.Errorf("node %d is no controller", id)
			}
		}
		return n.voterAddr(v)
	})
	b := n.live.Broker()
	log := n.logs.Logger(logQuorum)
	n.observer = observer.Start(observer.Config{
		Cluster: n.entry.cluster, Node: b.NodeID, Directory: n.entry.voter.ID, Controller: b.IsController,
		Log: n.quorum, Peer: n.peerConfig(), Sources: n.controllerAddrs, Leader: n.voterAddr,
		StateChanged: func(err error) {
			if err != nil {
				log.Warn("no controller gives metadata", "error", err)
			} else {
				log.Info("metadata is followed again")
			}
		},
	})
}

// controllerAddrs are the addresses of other controllers: the voters, and those in the settings.
func (n *Node) controllerAddrs() (addrs []string) {
	add := func(a string) {
		if !slices.Contains(addrs, a) {
			addrs = append(addrs, a)
		}
	}
	b := n.live.Broker()
	own := quorum.RaftID(b.NodeID, n.entry.voter.ID)
	for _, v := range n.quorum.Membership().Voters {
		if a, err := n.voterAddr(v); err == nil && v.RaftID() != own {
			add(a)
		}
	}
	for _, v := range b.QuorumVoters {
		if v.ID != b.NodeID {
			add(v.Addr)
		}
	}
	for _, a := range n.entry.bootstrap() {
		add(a)
	}
	return addrs
}

// disconnectQuorum closes the connections to other controllers.
func (n *Node) disconnectQuorum() {
	if locator := n.entry.locator.Load(); locator != nil {
		locator.Close()
	}
	if n.voterUpdater != nil {
		n.voterUpdater.Close()
	}
	if n.controllers != nil {
		n.controllers.Close()
	}
	if n.observer != nil {
		n.observer.Close()
	}
	if n.raftSender != nil {
		n.raftSender.Close()
	}
}

// votersChanged is called on the quorum's loop.
func (n *Node) votersChanged(m *quorum.Membership) {
	n.raftSender.Retain(func(id uint64) bool { _, ok := m.Voter(id); return ok })
	var names []string
	for _, v := range m.Voters {
		names = append(names, v.String())
	}
	n.logs.Logger(logQuorum).Info("the voters changed", "voters", names, "this_node_votes", m.Self)
}

// electionTicks is the election timeout in ticks. Raft randomises it between this and twice as
// many.
const electionTicks = 10

// electionTick is the length of a tick. The longest election timeout is the shorter of Kafka's
// two settings for it.
//
// Differs from Kafka: followers and candidates have the same timeout. At the defaults a leader
// that does not respond is replaced after 0.5 to 1 s, and one whose process has ended at once.
// Kafka's followers wait 2 s.
func electionTick(q config.Quorum) time.Duration {
	longest := min(q.ElectionTimeout, q.FetchTimeout)
	return max(longest/(2*electionTicks), 5*time.Millisecond)
}
