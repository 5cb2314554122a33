// SPDX-License-Identifier: Apache-2.0

// Package network has a node's side of incoming connections: the listeners, the handler that holds
// requests back during the start, and the log of failed connections.
package network

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"

	"gregor/internal/base/descriptors"
	"gregor/internal/base/sockerr"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/accept"
	"gregor/internal/protocol/wire"
)

// Listeners are the addresses at which this node accepts connections. They change
// with the settings while it runs.
type Listeners struct {
	// listen binds an address.
	listen func(ctx context.Context, addr string) (net.Listener, error)
	// isTCP is false if the program has given a listen function of its own.
	isTCP bool
	live  *config.Live
	// fail stops the node, because a listener has failed.
	fail   func(error)
	log    *slog.Logger
	server *wire.Server // set by serve

	changing sync.Mutex    // one change of listeners at a time; before mu
	closed   bool          // guarded by changing
	closing  chan struct{} // closed when closed is set
	mu       sync.Mutex    // guards bound; a leaf
	bound    []listener

	serving sync.WaitGroup // one Serve for each listener
}

// NewListeners returns Listeners with none bound. A nil listen means TCP; fail is called when a listener fails.
func NewListeners(
	live *config.Live, listen func(context.Context, string) (net.Listener, error), fail func(error), log *slog.Logger,
) *Listeners {
	isTCP := listen == nil
	if isTCP {
		listen = func(ctx context.Context, addr string) (net.Listener, error) {
			return new(net.ListenConfig).Listen(ctx, "tcp", addr)
		}
	}
	return &Listeners{live: live, listen: listen, isTCP: isTCP, fail: fail, log: log, closing: make(chan struct{})}
}

// Closing is closed by Close.
func (s *Listeners) Closing() <-chan struct{} { return s.closing }

// Wait waits until no listener accepts connections. The server must be closed.
func (s *Listeners) Wait() { s.serving.Wait() }

// listener is one that is bound.
type listener struct {
	net.Listener
	name string
	// isExtra marks the socket on ::1 beside a listener on 127.0.0.1. It follows that listener in Listeners.bound.
	isExtra bool
}

// Bind takes the addresses of all. Connections queue up in the system's backlog
// until serve.
func (s *Listeners) Bind(ctx context.Context, all []config.Listener) error {
	for _, l := range all {
		if _, err := s.bindOne(ctx, l); err != nil {
			return err
		}
	}
	// This comes last, because a listener of the settings may need the same address.
	for _, l := range all {
		s.bindIPv6Loopback(ctx, l)
	}
	return nil
}

// bindIPv6Loopback lets a node that runs on the defaults for a single node answer on ::1, which is what localhost
// means first for many clients. A node with a file listens only where it says: its ACLs and quotas may name 127.0.0.1.
//
// Differs from Kafka: the file that it ships listens on all interfaces, and so on both loopback addresses.
func (s *Listeners) bindIPv6Loopback(ctx context.Context, l config.Listener) {
	if _, _, isConfigured := s.live.Settings().Written("process.roles"); isConfigured || !s.isTCP || l.Controller || l.Host != "127.0.0.1" {
		return
	}
	_, port, _ := net.SplitHostPort(s.Addr(l.Name)) // The listener is bound, so it has an address.
	address := net.JoinHostPort("::1", port)
	nl, err := s.listen(ctx, address)
	if sockerr.Is(err, syscall.EADDRINUSE) {
		s.log.Warn("the port is taken on ::1, so clients of localhost may reach another server", "address", address)
	}
	if err == nil { // Otherwise the machine has no IPv6.
		s.add(nl, l.Name, true)
	}
}

func (s *Listeners) bindOne(ctx context.Context, l config.Listener) (listener, error) {
	nl, err := s.listen(ctx, l.Addr())
	if err != nil {
		return listener{}, fmt.Errorf("listener %s: %w", l.Endpoint, err)
	}
	return s.add(nl, l.Name, false), nil
}

func (s *Listeners) add(nl net.Listener, name string, isExtra bool) listener {
	b := listener{Listener: accept.Within(nl, s.descriptorShare(name), s.log), name: name, isExtra: isExtra}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bound = append(s.bound, b)
	return b
}

// all are the listeners that are bound now.
func (s *Listeners) all() []listener {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.bound)
}

// Serve begins to accept connections for server.
func (s *Listeners) Serve(server *wire.Server) {
	s.server = server
	for _, l := range s.all() {
		s.serveOn(l)
	}
}

func (s *Listeners) serveOn(l listener) {
	s.serving.Go(func() {
		err := s.server.Serve(l, l.name)
		select {
		case <-s.closing: // Close has closed the listener, which the server may report as an error.
		default:
			if err != nil {
				s.fail(err) // The error names the listener.
			}
		}
	})
}

// Change opens the listeners that were added to the settings, and closes those that were removed.
func (s *Listeners) Change(wanted []config.Listener) {
	s.changing.Lock()
	defer s.changing.Unlock()
	if s.closed {
		return
	}
	have := s.all()
	for _, l := range wanted {
		if slices.ContainsFunc(have, func(x listener) bool { return x.name == l.Name }) {
			continue
		}
		x, err := s.bindOne(context.Background(), l)
		if err != nil {
			s.log.Error("a listener cannot be added", "listener", l.String(), "error", err)
			continue
		}
		s.serveOn(x)
		s.log.Info("listener added", "listener", l.Name, "address", x.Addr().String())
	}
	for _, x := range have {
		if slices.ContainsFunc(wanted, func(l config.Listener) bool { return l.Name == x.name }) {
			continue
		}
		s.mu.Lock()
		s.bound = slices.DeleteFunc(s.bound, func(y listener) bool { return y.name == x.name })
		s.mu.Unlock()
		s.server.Leave(x, x.name)
		s.log.Info("listener removed", "listener", x.name)
	}
}

// Close closes all, and lets none be added.
func (s *Listeners) Close() {
	s.changing.Lock()
	if !s.closed {
		close(s.closing)
	}
	s.closed = true
	s.changing.Unlock()
	for _, l := range s.all() {
		_ = l.Close() // a second close, where the server has done it
	}
}

// Addr is the address that a listener is bound to, "" when there is none of that
// name; the name "" means the first.
func (s *Listeners) Addr(name string) string {
	for _, l := range s.all() {
		if name == "" || l.name == name {
			return l.Addr().String()
		}
	}
	return ""
}

// Resolve fills in the actual port of a listener on port 0, and the host name of one on all
// addresses.
func (s *Listeners) Resolve(es []config.Endpoint) []config.Endpoint {
	out := make([]config.Endpoint, len(es))
	for i, e := range es {
		if e.Port == 0 {
			if _, p, err := net.SplitHostPort(s.Addr(e.Name)); err == nil {
				e.Port, _ = strconv.Atoi(p)
			}
		}
		if e.Host == "" {
			if host, err := os.Hostname(); err == nil {
				e.Host = host
			} else {
				e.Host = "localhost"
			}
		}
		out[i] = e
	}
	return out
}

// securityProtocols are Kafka's ids (SecurityProtocol.java).
var securityProtocols = map[string]int16{"PLAINTEXT": 0, "SSL": 1, "SASL_PLAINTEXT": 2, "SASL_SSL": 3}

// Endpoints converts endpoints of the settings to those of the metadata.
func Endpoints(es []config.Endpoint) []meta.Endpoint {
	out := make([]meta.Endpoint, 0, len(es))
	for _, e := range es {
		out = append(out, meta.Endpoint{Listener: e.Name, Host: e.Host, Port: uint16(e.Port), Protocol: securityProtocols[e.Protocol]})
	}
	return out
}

// Listening has the address to which each listener of the settings is bound, as NAME://host:port.
func (s *Listeners) Listening() []string {
	var out []string
	for _, l := range s.all() {
		if !l.isExtra {
			out = append(out, l.name+"://"+l.Addr().String())
		}
	}
	return out
}

// descriptorShare lets nodes connect when clients are refused already, if they have a listener of their own.
func (s *Listeners) descriptorShare(listener string) accept.Share {
	if Limits(s.live.Broker()).Exempt[listener] {
		return descriptors.Limit.Nodes
	}
	return descriptors.Limit.Clients
}

// Limits converts the settings of connections to limits of package wire.
func Limits(b *config.Broker) wire.Limits {
	l := wire.Limits{
		MaxConnections: b.Network.MaxConnections, MaxPerSec: b.Network.MaxConnectionsPerSec,
		MaxPerIP: b.Network.MaxConnectionsPerIP, PerIP: b.Network.MaxPerIPOverrides,
		Listeners: map[string]wire.ListenerLimits{}, Exempt: map[string]bool{},
	}
	for _, x := range b.Listeners {
		l.Listeners[x.Name] = wire.ListenerLimits{MaxConnections: x.MaxConnections, MaxPerSec: x.MaxConnectionsPerSec}
		// If clients use the inter-broker listener too, their limits apply to it.
		clients := slices.ContainsFunc(b.Listeners, func(y config.Listener) bool {
			return !y.Controller && y.Name != b.InterBrokerListener
		})
		l.Exempt[x.Name] = x.Controller || (clients && x.Name == b.InterBrokerListener)
	}
	return l
}
