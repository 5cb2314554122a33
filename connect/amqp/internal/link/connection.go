// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"gregor/connect"
)

// closeTimeout is how long Close waits for the broker.
const closeTimeout = 2 * time.Second

// Server is a broker and the way to log in.
type Server struct {
	Address, User, Password string
	TLS                     *tls.Config
	Timeout                 time.Duration // for connecting, logging in and subscribing
	Access                  connect.Access
	BeforeRead              func() // if set, it may block to hold the broker back after the handshake
}

// Open connects and runs a protocol's handshake. The connection is closed if that fails or takes too long.
func Open[T any](ctx context.Context, s Server, handshake func(net.Conn) (T, error)) (none T, _ error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	conn, err := s.Access.DialContext(ctx, "tcp", s.Address)
	if err != nil {
		return none, err
	}
	defer CloseOnCancel(ctx, conn)()
	gated := &gatedConn{Conn: conn, wait: s.BeforeRead}
	conn = gated
	if s.TLS != nil {
		secure := tls.Client(conn, s.TLS)
		conn = secure
		err = secure.HandshakeContext(ctx)
	}
	var opened T
	if err == nil {
		opened, err = handshake(conn)
	}
	if err == nil {
		gated.enabled.Store(s.BeforeRead != nil)
		return opened, nil
	}
	_ = conn.Close()
	if ctx.Err() != nil {
		err = fmt.Errorf("no answer within %v: %w", s.Timeout, ctx.Err())
	}
	return none, fmt.Errorf("connecting to %s: %w", s.Address, err)
}

// CloseOnCancel interrupts blocked reads and writes if ctx ends before stop is called.
func CloseOnCancel(ctx context.Context, conn net.Conn) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = conn.Close() })
}

// Shutdown gives a protocol's closing handshake a short time, so that the last acknowledgements arrive, and closes conn.
func Shutdown(conn net.Conn, handshake func() error) {
	defer time.AfterFunc(closeTimeout, func() { _ = conn.Close() }).Stop()
	_ = handshake()
	_ = conn.Close()
}

type gatedConn struct {
	net.Conn
	wait    func()
	enabled atomic.Bool
}

func (c *gatedConn) Read(b []byte) (int, error) {
	if c.enabled.Load() {
		c.wait()
	}
	return c.Conn.Read(b)
}
