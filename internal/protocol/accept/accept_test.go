// SPDX-License-Identifier: Apache-2.0

package accept

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/descriptors"
)

// numbered is a connection with a descriptor.
type numbered struct {
	net.Conn
	fd     int
	closed bool
}

type rawNumbered struct {
	syscall.RawConn
	fd int
}

func (c *numbered) SyscallConn() (syscall.RawConn, error) { return rawNumbered{fd: c.fd}, nil }

func (c *numbered) Close() error {
	c.closed = true
	return nil
}

func (r rawNumbered) Control(f func(uintptr)) error {
	f(uintptr(r.fd))
	return nil
}

// single is a listener with one waiting connection.
type single struct {
	net.Listener
	waiting net.Conn
}

func (l *single) Addr() net.Addr { return &net.TCPAddr{Port: 9092} }

func (l *single) Accept() (net.Conn, error) {
	conn := l.waiting
	if conn == nil {
		return nil, net.ErrClosed
	}
	l.waiting = nil
	return conn, nil
}

func TestConnectionsBeyondTheShareAreRefused(t *testing.T) {
	for _, c := range []struct {
		name    string
		share   Share
		fd      int
		refused bool
	}{
		{"last client", descriptors.Limit.Clients, 383, false},
		{"client in the reserve", descriptors.Limit.Clients, 384, true},
		{"last node", descriptors.Limit.Nodes, 447, false},
		{"node in the reserve of storage", descriptors.Limit.Nodes, 448, true},
	} {
		var log bytes.Buffer
		conn := &numbered{fd: c.fd}
		b := newBounded(&single{waiting: conn}, c.share, func() descriptors.Limit { return 512 }, slog.New(slog.NewTextHandler(&log, nil)))
		_, err := b.Accept()
		logged := strings.Contains(log.String(), "new connections are refused")
		if errors.Is(err, net.ErrClosed) != c.refused || conn.closed != c.refused || logged != c.refused {
			t.Errorf("%s: error %v, closed %t, logged %t; want refused %t", c.name, err, conn.closed, logged, c.refused)
		}
	}
}

func TestLoweredLimitClosesConnectionsInTheReserve(t *testing.T) {
	limit, inner := descriptors.Limit(4096), &single{}
	b := newBounded(inner, descriptors.Limit.Clients, func() descriptors.Limit { return limit }, slog.New(slog.DiscardHandler))
	wantClosed := map[*numbered]bool{{fd: 383}: false, {fd: 384}: true, {fd: 511}: true, {fd: 512}: false}
	for conn := range wantClosed {
		inner.waiting = conn
		if _, err := b.Accept(); err != nil {
			t.Fatal(err)
		}
	}
	limit = 512
	b.restoreReserve()
	for conn, want := range wantClosed {
		if conn.closed != want {
			t.Errorf("descriptor %d: closed is %t, want %t", conn.fd, conn.closed, want)
		}
	}
}
