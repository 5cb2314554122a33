// SPDX-License-Identifier: Apache-2.0

// Package peers connects a node to the listeners of other brokers and controllers.
package peers

import (
	"context"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/authn"
	"gregor/internal/broker/node/probe"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/leaderconn"
	"gregor/internal/config"
	"gregor/internal/protocol/wire/peer"
)

// Config is what a Connector needs of its node.
type Config struct {
	Live  *config.Live
	Image func() *meta.Image
	// Dial is the network; nil is TCP.
	Dial          func(ctx context.Context, addr string) (net.Conn, error)
	Authenticator *authn.Authenticator
	// Voters returns the voters of the quorum, or nil before it is open.
	Voters func() []quorum.Voter
	// Handshake returns this node's handshake. It is called only after the node has joined its cluster.
	Handshake func() discovery.Handshake
}

// Connector makes connections to other nodes. It has no state; callers close what it returns.
type Connector struct{ cfg Config }

// New returns a Connector.
func New(cfg Config) *Connector { return &Connector{cfg: cfg} }

// ToControllers is the configuration of connections to controllers.
func (c *Connector) ToControllers() peer.Config {
	cfg := c.peerConfigFor(c.cfg.Live.Broker().ControllerListener())
	cfg.FollowAddress = true
	return cfg
}

// peerConfigFor is the configuration of connections to a listener of other nodes.
func (c *Connector) peerConfigFor(listener string) peer.Config {
	b := c.cfg.Live.Broker()
	return peer.Config{
		Dial: c.Dialer(listener), ClientID: fmt.Sprintf("node-%d", b.NodeID), CheckNode: c.CheckNode,
		// As in Kafka, no setting limits the responses of other nodes. A fetch returns a whole batch, and the leader may have
		// accepted that batch under other limits than this node has today.
		MaxFrame: math.MaxInt32,
	}
}

// ProbePort tests whether a process listens at an address.
func (c *Connector) ProbePort(ctx context.Context, addr string) probe.Outcome {
	return probe.Port(ctx, c.cfg.Dial, addr)
}

// PortRefuses tells whether a host refuses connections to an address: the host runs,
// and no process listens.
func (c *Connector) PortRefuses(ctx context.Context, addr string) bool {
	return c.ProbePort(ctx, addr) == probe.Refused
}

// NewPool makes the pool of connections to the inter-broker listeners of other brokers.
func (c *Connector) NewPool() *peer.Pool {
	cfg := c.peerConfigFor(c.cfg.Live.Broker().InterBrokerListener)
	cfg.Timeout = c.cfg.Live.Broker().RequestTimeout
	return peer.NewPool(cfg, c.BrokerAddr)
}

// Source connects a fetcher to a leader; lane numbers the fetchers of one leader.
func (c *Connector) Source(leader int32, lane int) replica.Source {
	b := c.cfg.Live.Broker()
	cfg := c.peerConfigFor(b.InterBrokerListener)
	cfg.ClientID = fmt.Sprintf("broker-%d-fetcher-%d", b.NodeID, lane)
	cfg.Timeout = b.Replica.SocketTimeout + b.Replica.FetchWait
	return leaderconn.New(cfg.To(leader), b.NodeID, func() (string, error) { return c.BrokerAddr(leader) })
}

// BrokerAddr is the address of a broker's inter-broker listener.
func (c *Connector) BrokerAddr(id int32) (string, error) {
	name := c.cfg.Live.Broker().InterBrokerListener
	b := c.cfg.Image().Broker(id)
	if b == nil {
		return "", fmt.Errorf("broker %d is not registered", id)
	}
	e, ok := b.Endpoint(name)
	if !ok {
		return "", fmt.Errorf("broker %d has no listener %s", id, name)
	}
	return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))), nil
}

// Dialer returns the function that connects to a listener of other nodes.
func (c *Connector) Dialer(listener string) func(ctx context.Context, addr string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		b := c.cfg.Live.Broker()
		at := listener
		if listener == b.ControllerListener() {
			at = c.controllerListenerAt(addr)
		}
		dial := c.cfg.Dial
		if dial == nil {
			dial = func(ctx context.Context, addr string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "tcp", addr)
			}
		}
		nc, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return c.cfg.Authenticator.Connect(ctx, nc, addr, b.Protocol(at), at)
	}
}

// controllerListenerAt returns which of controller.listener.names has an address. Their protocols
// differ while a cluster changes from one to the other. For an unknown address it is the first name.
func (c *Connector) controllerListenerAt(addr string) string {
	b := c.cfg.Live.Broker()
	if len(b.ControllerListenerNames) < 2 {
		return b.ControllerListener()
	}
	for _, v := range c.cfg.Voters() {
		for _, e := range v.Endpoints {
			if slices.Contains(b.ControllerListenerNames, e.Listener) &&
				strings.EqualFold(addr, net.JoinHostPort(e.Host, fmt.Sprint(e.Port))) {
				return e.Listener
			}
		}
	}
	return b.ControllerListener()
}
