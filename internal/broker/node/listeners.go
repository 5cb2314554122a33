// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/accept"
	"gregor/internal/protocol/wire"
)

// listeners are the addresses at which this node accepts connections. They change
// with the settings while it runs.
type listeners struct {
	// listen binds an address.
	listen func(ctx context.Context, addr string) (net.Listener, error)
	// share returns the descriptors that the connections of a listener may use.
	share func(listener string) accept.Share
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

// listener is one that is bound.
type listener struct {
	net.Listener
	name string
}

// bind takes the addresses of all. Connections queue up in the system's backlog
// until serve.
func (s *listeners) bind(ctx context.Context, all []config.Listener) error {
	for _, l := range all {
		if _, err := s.bindOne(ctx, l); err != nil {
			return err
		}
	}
	return nil
}

func (s *listeners) bindOne(ctx context.Context, l config.Listener) (listener, error) {
	nl, err := s.listen(ctx, l.Addr())
	if err != nil {
		return listener{}, fmt.Errorf("listener %s: %w", l.Endpoint, err)
	}
	b := listener{accept.Within(nl, s.share(l.Name), s.log), l.Name}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bound = append(s.bound, b)
	return b, nil
}

// all are the listeners that are bound now.
func (s *listeners) all() []listener {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.bound)
}

// serve begins to accept connections for server.
func (s *listeners) serve(server *wire.Server) {
	s.server = server
	for _, l := range s.all() {
		s.serveOn(l)
	}
}

func (s *listeners) serveOn(l listener) {
	s.serving.Go(func() {
		if err := s.server.Serve(l, l.name); err != nil {
			s.fail(fmt.Errorf("listener %s: %w", l.name, err))
		}
	})
}

// change opens the listeners that were added to the settings, and closes those that were removed.
func (s *listeners) change(wanted []config.Listener) {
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

// close closes all, and lets none be added.
func (s *listeners) close() {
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

// addr is the address that a listener is bound to, "" when there is none of that
// name; the name "" means the first.
func (s *listeners) addr(name string) string {
	for _, l := range s.all() {
		if name == "" || l.name == name {
			return l.Addr().String()
		}
	}
	return ""
}

// resolve fills in the actual port of a listener on port 0, and the host name of one on all
// addresses.
func (s *listeners) resolve(es []config.Endpoint) []config.Endpoint {
	out := make([]config.Endpoint, len(es))
	for i, e := range es {
		if e.Port == 0 {
			if _, p, err := net.SplitHostPort(s.addr(e.Name)); err == nil {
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

func endpoints(es []config.Endpoint) []meta.Endpoint {
	out := make([]meta.Endpoint, 0, len(es))
	for _, e := range es {
		out = append(out, meta.Endpoint{Listener: e.Name, Host: e.Host, Port: uint16(e.Port), Protocol: securityProtocols[e.Protocol]})
	}
	return out
}
