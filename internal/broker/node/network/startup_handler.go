// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/protocol/wire"
)

// StartupHandler handles all requests while a node starts. It serves requests of the quorum at
// once, those to controllers once the request table exists, and the rest once this node serves
// clients. Until then requests wait, as connections do in the system's backlog.
//
// Concurrency: safe for concurrent use.
type StartupHandler struct {
	first *api.API // the requests of the quorum, and logins
	full  atomic.Pointer[api.API]
	isUp  atomic.Bool
	// listeners returns the kinds of a listener.
	listeners func(name string) api.Listeners

	built, up, closed    chan struct{}
	once, onceUp, onceCl sync.Once
}

// NewStartupHandler returns a handler that serves only the requests of first until Build.
func NewStartupHandler(first *api.API, listeners func(name string) api.Listeners) *StartupHandler {
	return &StartupHandler{
		first: first, listeners: listeners, built: make(chan struct{}), up: make(chan struct{}), closed: make(chan struct{}),
	}
}

// ErrStopping is the error of work that is refused because the node stops.
var ErrStopping = errors.New("the node stops")

// AwaitOpen waits until clients are served.
func (f *StartupHandler) AwaitOpen(ctx context.Context) error {
	if f.isUp.Load() {
		return nil
	}
	select {
	case <-f.up:
		return nil
	case <-f.closed:
		return ErrStopping
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Build sets the table of all requests.
func (f *StartupHandler) Build(full *api.API) {
	f.full.Store(full)
	f.once.Do(func() { close(f.built) })
}

// Open starts to serve clients.
func (f *StartupHandler) Open() {
	f.isUp.Store(true)
	f.onceUp.Do(func() { close(f.up) })
}

// Close ends the waiting requests.
func (f *StartupHandler) Close() { f.onceCl.Do(func() { close(f.closed) }) }

// early tells whether requests with a key are served before the table of all requests exists: those
// of the quorum, and logins, which nodes need for them.
func early(key int16) bool {
	return key >= int16(api.FirstPrivate) || key == int16(kmsg.SASLHandshake) || key == int16(kmsg.SASLAuthenticate)
}

// Kind implements wire.Config. It waits for the table of all requests, unless the request is
// one of the quorum.
func (f *StartupHandler) Kind(key, version int16) (wire.Kind, bool) {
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
func (f *StartupHandler) Serve(ctx context.Context, r *wire.Request) (wire.Reply, wire.Pending) {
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
func (f *StartupHandler) wait(ctx context.Context, r *wire.Request) (wire.Reply, bool) {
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
