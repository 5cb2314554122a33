// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/protocol/wire"
)

// startupHandler handles all requests while a node starts. It serves requests of the quorum at
// once, those to controllers once the request table exists, and the rest once this node serves
// clients. Until then requests wait, as connections do in the system's backlog.
//
// Concurrency: safe for concurrent use.
type startupHandler struct {
	first  *api.API // the requests of the quorum, and logins
	logins *api.SASL
	full   atomic.Pointer[api.API]
	isUp   atomic.Bool
	// listeners returns the kinds of a listener.
	listeners func(name string) api.Listeners

	built, up, closed    chan struct{}
	once, onceUp, onceCl sync.Once
}

func (n *Node) newStartupHandler() (*startupHandler, error) {
	logins := n.newSASL()
	first, err := api.New(api.Config{Memory: n.memory, Listeners: n.listenerKinds, Rules: n.access.rules.Load, Images: n, Audit: n.audit}, n.quorumRoutes(), logins.Routes())
	if err != nil {
		return nil, err
	}
	return &startupHandler{first: first, logins: logins, listeners: n.listenerKinds, built: make(chan struct{}), up: make(chan struct{}), closed: make(chan struct{})}, nil
}

// listenerKinds implements api.Config.Listeners.
func (n *Node) listenerKinds(name string) api.Listeners {
	b := n.live.Broker()
	switch {
	case b.IsBroker && name == b.InterBrokerListener: // most requests
		return api.ClientListener | api.BrokerListener
	case !b.IsBroker || slices.Contains(b.ControllerListenerNames, name):
		return api.ControllerListener
	}
	return api.ClientListener
}

// build sets the table of all requests.
func (f *startupHandler) build(full *api.API) {
	f.full.Store(full)
	f.once.Do(func() { close(f.built) })
}

// open starts to serve clients.
func (f *startupHandler) open() {
	f.isUp.Store(true)
	f.onceUp.Do(func() { close(f.up) })
}

// close ends the waiting requests.
func (f *startupHandler) close() { f.onceCl.Do(func() { close(f.closed) }) }

// early tells whether requests with a key are served before the table of all requests exists: those
// of the quorum, and logins, which nodes need for them.
func early(key int16) bool {
	return key >= int16(api.FirstPrivate) || key == int16(kmsg.SASLHandshake) || key == int16(kmsg.SASLAuthenticate)
}

// Kind implements wire.Config. It waits for the table of all requests, unless the request is
// one of the quorum.
func (f *startupHandler) Kind(key, version int16) (wire.Kind, bool) {
	if full := f.full.Load(); full != nil {
		return full.Kind(key, version)
	}
	if early(key) {
		if k, ok := f.first.Kind(key, version); ok {
			return k, true
		}
	}
	select {
	case <-f.built:
		return f.full.Load().Kind(key, version)
	case <-f.closed:
		return wire.Kind{}, false
	}
}

// Serve implements wire.Handler.
func (f *startupHandler) Serve(ctx context.Context, r *wire.Request) (wire.Reply, wire.Pending) {
	if !f.isUp.Load() {
		if _, ok := f.first.Kind(r.Key, r.Version); ok && early(r.Key) {
			return f.first.Serve(ctx, r)
		}
		if reply, ok := f.wait(ctx, r); !ok {
			return reply, nil
		}
	}
	return f.full.Load().Serve(ctx, r)
}

// wait waits until a request may be served.
func (f *startupHandler) wait(ctx context.Context, r *wire.Request) (wire.Reply, bool) {
	until := f.up
	if api.ServedWhileStarting(r.Key, f.listeners(r.Conn.Listener())) {
		until = f.built
	}
	select {
	case <-until:
		return wire.Reply{}, true
	case <-ctx.Done():
	case <-f.closed:
	}
	return wire.Reply{None: true, Close: true, Why: "the node stops"}, false
}
