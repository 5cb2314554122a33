// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"net"
	"strconv"

	"gregor/internal/broker/node/probe"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/link"
	"gregor/internal/config"
	"gregor/internal/protocol/wire/peer"
)

// peerConfig is the configuration of connections to controllers.
func (n *Node) peerConfig() peer.Config {
	cfg := n.peerConfigFor(n.live.Broker().ControllerListener())
	cfg.FollowAddress = true
	return cfg
}

// peerConfigFor is the configuration of connections to a listener of other nodes.
func (n *Node) peerConfigFor(listener string) peer.Config {
	b := n.live.Broker()
	return peer.Config{Dial: n.dialer(listener), ClientID: fmt.Sprintf("node-%d", b.NodeID), MaxFrame: b.Network.MaxRequestBytes}
}

// probePort tests whether a process listens at an address.
func (n *Node) probePort(ctx context.Context, addr string) probe.Outcome {
	return probe.Port(ctx, n.cfg.Dial, addr)
}

// portRefuses tells whether a host refuses connections to an address: the host runs,
// and no process listens.
func (n *Node) portRefuses(ctx context.Context, addr string) bool {
	return n.probePort(ctx, addr) == probe.Refused
}

// newPeers makes the pool of connections to the inter-broker listeners of other brokers.
func (n *Node) newPeers() *peer.Pool {
	cfg := n.peerConfigFor(n.live.Broker().InterBrokerListener)
	cfg.Timeout = n.live.Broker().RequestTimeout
	return peer.NewPool(cfg, n.brokerAddr)
}

// source connects a fetcher to a leader; lane numbers the fetchers of one leader.
func (n *Node) source(leader int32, lane int) replica.Source {
	b := n.live.Broker()
	cfg := n.peerConfigFor(b.InterBrokerListener)
	cfg.ClientID = fmt.Sprintf("broker-%d-fetcher-%d", b.NodeID, lane)
	cfg.MaxFrame = max(100<<20, b.Replica.FetchMaxTotal+(1<<20)) // a response contains at least one whole batch
	cfg.Timeout = b.Replica.SocketTimeout + b.Replica.FetchWait
	return link.New(cfg, b.NodeID, func() (string, error) { return n.brokerAddr(leader) })
}

// brokerAddr is the address of a broker's inter-broker listener.
func (n *Node) brokerAddr(id int32) (string, error) {
	name := n.live.Broker().InterBrokerListener
	b := n.image.Load().Broker(id)
	if b == nil {
		return "", fmt.Errorf("broker %d is not registered", id)
	}
	e, ok := b.Endpoint(name)
	if !ok {
		return "", fmt.Errorf("broker %d has no listener %s", id, name)
	}
	return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))), nil
}

// sendHandshake sends a handshake to an address, over a new connection, and returns the answer.
func (e *clusterEntry) sendHandshake(ctx context.Context, addr string, g discovery.Handshake) (discovery.Handshake, error) {
	p := peer.New(e.peer(), func() (string, error) { return addr, nil })
	defer p.Close()
	a, err := p.Do(ctx, peer.Request{Key: discovery.Key, Flexible: true, Body: g.Append(nil)})
	if err != nil {
		return discovery.Handshake{}, err
	}
	defer a.Release()
	return discovery.Decode(a.Body)
}

// leader returns the node id and the address of the active controller. ok is false while none
// is known. It does not block.
func (n *Node) leader() (id int32, addr string, ok bool) {
	v, ok := n.quorum.Leader()
	if !ok {
		return -1, "", false
	}
	addr, err := n.voterAddr(v)
	return v.ID, addr, err == nil
}

// voterAddr is the address of a voter: that in controller.quorum.voters, or that in its
// endpoints.
func voterAddr(b *config.Broker, v quorum.Voter) (string, error) {
	for _, s := range b.QuorumVoters {
		if s.ID == v.ID {
			return s.Addr, nil
		}
	}
	e, ok := v.Endpoint(b.ControllerListenerNames...)
	if !ok {
		return "", fmt.Errorf("controller %d has no endpoint", v.ID)
	}
	return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))), nil
}

// voterAddr is the address of a voter, or the one at which it was found after a move.
func (n *Node) voterAddr(v quorum.Voter) (string, error) {
	addr, err := voterAddr(n.live.Broker(), v)
	if locator := n.entry.locator.Load(); locator != nil && err == nil {
		return locator.Address(v, addr), nil
	}
	return addr, err
}

// startLocator starts the search for voters that have moved. A static quorum has its addresses in the settings.
func (n *Node) startLocator() {
	b := n.live.Broker()
	if !b.IsController || len(b.QuorumVoters) > 0 {
		return
	}
	n.entry.locator.Store(discovery.StartLocator(discovery.LocatorConfig{
		Node: b.NodeID, Cluster: n.entry.cluster, Membership: n.quorum.Membership, Candidates: n.entry.bootstrap(),
		Stored:    func(v quorum.Voter) (string, error) { return voterAddr(b, v) },
		Handshake: n.entry.handshakeWith,
		HasLeader: func() bool {
			_, ok := n.quorum.Leader()
			return ok
		},
		Logger: n.logs.Logger(logQuorum),
	}))
}
