// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"slices"

	"gregor/internal/base/descriptors"
	"gregor/internal/broker/api"
	"gregor/internal/config"
	"gregor/internal/protocol/accept"
	"gregor/internal/protocol/wire"
)

// bind binds the listeners' addresses.
func (n *Node) bind(ctx context.Context) error {
	return n.listeners.bind(ctx, n.live.Broker().Listeners)
}

// inner tells whether a listener is for connections between nodes.
func (n *Node) inner(listener string) bool {
	b := n.live.Broker()
	return listener == b.InterBrokerListener || slices.Contains(b.ControllerListenerNames, listener)
}

// descriptorShare lets nodes connect when clients are refused already, if they have a listener of their own.
func (n *Node) descriptorShare(listener string) accept.Share {
	if connectionLimits(n.live.Broker()).Apart[listener] {
		return descriptors.Limit.Nodes
	}
	return descriptors.Limit.Clients
}

// Addr is the address that a listener is bound to, "" when there is none of
// that name; the name "" means the first.
func (n *Node) Addr(listener string) string { return n.listeners.addr(listener) }

// Listening are the addresses that are bound, as NAME://host:port.
func (n *Node) Listening() []string {
	var out []string
	for _, l := range n.listeners.all() {
		out = append(out, l.name+"://"+l.Addr().String())
	}
	return out
}

// Advertised are the advertised endpoints, with actual ports.
func (n *Node) Advertised() []config.Endpoint {
	return n.listeners.resolve(n.live.Broker().Advertised)
}

// startServer starts to accept connections. Until serve, only requests of other nodes are
// answered.
func (n *Node) startServer(context.Context) error {
	b := n.live.Broker()
	n.memory = api.NewMemory(0)
	f, err := n.newStartupHandler()
	if err != nil {
		return err
	}
	n.front = f
	var handler wire.Handler = f
	if n.cfg.Around != nil {
		handler = n.cfg.Around(handler)
	}
	n.server = wire.NewServer(wire.Config{
		Handler: handler, Kind: f.Kind,
		Secure: n.secure, NeedsLogin: n.needsLogin, MaxLoginBytes: b.Security.MaxReceiveBytes,
		MaxRequestBytes: b.Network.MaxRequestBytes, BufferBytes: max(b.Network.MaxQueuedBytes, 0),
		IdleAfter:  b.Network.IdleTimeout,
		SendBuffer: max(b.Network.SendBuffer, 0), ReceiveBuffer: max(b.Network.ReceiveBuffer, 0),
		Short: n.memory.Short, ConnectionQuota: n.quotas.connection, Delayed: n.quotas.delay,
		Events: n.wireEvents(), Metrics: n.metrics,
	})
	n.server.SetLimits(connectionLimits(b))
	n.live.Subscribe(func(_, now *config.Broker) { n.server.SetLimits(connectionLimits(now)) })
	n.listeners.serve(n.server)
	return nil
}

// serve starts to serve clients.
func (n *Node) serve(context.Context) error {
	n.front.open()
	n.live.Subscribe(func(old, now *config.Broker) {
		if !slices.Equal(old.Listeners, now.Listeners) {
			n.listeners.change(now.Listeners)
		}
	})
	n.listeners.change(n.live.Broker().Listeners) // those added by dynamic settings
	n.ticker = startTicker(n.table, n.live.Broker().Replica.LagMax, n.metrics.Sample)
	n.cleaner.Start(n.table)
	return nil
}

// connectionLimits converts the settings of connections to limits of package wire.
func connectionLimits(b *config.Broker) wire.Limits {
	l := wire.Limits{
		MaxConnections: b.Network.MaxConnections, MaxPerSec: b.Network.MaxConnectionsPerSec,
		MaxPerIP: b.Network.MaxConnectionsPerIP, PerIP: b.Network.MaxPerIPOverrides,
		Listeners: map[string]wire.ListenerLimits{}, Apart: map[string]bool{},
	}
	for _, x := range b.Listeners {
		l.Listeners[x.Name] = wire.ListenerLimits{MaxConnections: x.MaxConnections, MaxPerSec: x.MaxConnectionsPerSec}
		// If clients use the inter-broker listener too, their limits apply to it.
		clients := slices.ContainsFunc(b.Listeners, func(y config.Listener) bool { return !y.Controller && y.Name != b.InterBrokerListener })
		l.Apart[x.Name] = x.Controller || clients && x.Name == b.InterBrokerListener
	}
	return l
}
