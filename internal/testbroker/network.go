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
	// own has all connections that the nodes have made. A connection stays after it has ended, because a last request can
	// still be on its way.
	own map[portPair]bool
	// unbound has a channel for each expected address, which is closed and removed when a node first listens there.
	unbound map[string]chan struct{}
}

// portPair identifies a connection. The client's port alone does not, because connections to different servers can share it.
type portPair struct{ client, server int }

// portsOf returns false for a connection that is not one of TCP.
func portsOf(client, server net.Addr) (portPair, bool) {
	from, fromTCP := client.(*net.TCPAddr)
	to, toTCP := server.(*net.TCPAddr)
	if !fromTCP || !toTCP {
		return portPair{}, false
	}
	return portPair{from.Port, to.Port}, true
}

func newNetwork() *network {
	return &network{own: map[portPair]bool{}, unbound: map[string]chan struct{}{}}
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
	if ports, isTCP := portsOf(conn.LocalAddr(), conn.RemoteAddr()); isTCP {
		w.own[ports] = true
	}
}

// isFromApplication tells whether a request comes from neither a helper, a node nor a service. The client id alone cannot tell,
// because an application may call itself "node-1". The ports alone cannot either, because the system uses them again.
func (w *network) isFromApplication(r *wire.Request) bool {
	ports, isTCP := portsOf(r.Conn.Remote(), r.Conn.Local())
	if !isTCP || r.ClientID == helperID { // A service reaches its own node without the network.
		return false
	}
	switch role, _, _ := strings.Cut(r.ClientID, "-"); role {
	case "node", "broker", "gregor", "":
		w.mu.Lock()
		defer w.mu.Unlock()
		return !w.own[ports]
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
