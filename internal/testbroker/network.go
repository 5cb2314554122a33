// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"cmp"
	"context"
	"net"
	"strings"
	"sync"

	"gregor/internal/protocol/wire"
)

// network knows which connections come from the nodes themselves. It is safe for concurrent use.
type network struct {
	mu sync.Mutex // a leaf that guards the rest
	// ownPorts are the local ports of all connections that the nodes have made. A port stays after its connection has ended,
	// because a last request can still be on its way.
	ownPorts map[int]bool
	// unbound has a channel for each expected address, which is closed and removed when a node first listens there.
	unbound map[string]chan struct{}
}

func newNetwork() *network {
	return &network{ownPorts: map[int]bool{}, unbound: map[string]chan struct{}{}}
}

// expect makes nodes wait until another listens at addr. A refused connection would cost them a pause.
func (w *network) expect(addr string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unbound[addr] = make(chan struct{})
}

func (w *network) noteListener(addr string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if bound := w.unbound[addr]; bound != nil {
		close(bound)
		delete(w.unbound, addr)
	}
}

func (w *network) awaitListener(ctx context.Context, addr string) {
	w.mu.Lock()
	bound := w.unbound[addr]
	w.mu.Unlock()
	if bound == nil {
		return
	}

	select {
	case <-bound:
	case <-ctx.Done():
	}
}

func (w *network) noteConnection(conn net.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if local, ok := conn.LocalAddr().(*net.TCPAddr); ok {
		w.ownPorts[local.Port] = true
	}
}

// isFromApplication tells whether a request comes from neither a helper, a node nor a service. The client id alone cannot tell,
// because an application may call itself "node-1". The port alone cannot either, because the system uses ports again.
func (w *network) isFromApplication(r *wire.Request) bool {
	remote, isTCP := r.Conn.Remote().(*net.TCPAddr)
	if !isTCP || r.ClientID == helperID { // A service reaches its own node without the network.
		return false
	}
	switch role, _, _ := strings.Cut(r.ClientID, "-"); role {
	case "node", "broker", "gregor", "":
		w.mu.Lock()
		defer w.mu.Unlock()
		return !w.ownPorts[remote.Port]
	}
	return true
}

func (n *Node) listen(ctx context.Context, addr string) (net.Listener, error) {
	var lc net.ListenConfig
	l, err := lc.Listen(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	n.cluster.network.noteListener(addr)
	if n.gate == nil {
		return l, nil
	}
	return gatedListener{l, n.gate}, nil
}

func (n *Node) dial(ctx context.Context, addr string) (net.Conn, error) {
	n.cluster.network.awaitListener(ctx, addr)
	if n.gate != nil {
		if err := n.gate.pass(ctx.Done()); err != nil {
			return nil, cmp.Or(ctx.Err(), err)
		}
	}

	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	n.cluster.network.noteConnection(conn)
	if n.gate == nil {
		return conn, nil
	}
	return n.gate.wrap(conn), nil
}
