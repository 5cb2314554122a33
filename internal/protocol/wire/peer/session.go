// SPDX-License-Identifier: Apache-2.0

package peer

import (
	"context"
	"net"
	"time"
)

// Session is a connection on which this node must log in. Dial returns one for such nodes.
type Session interface {
	net.Conn
	// Inner returns the connection itself.
	Inner() net.Conn
	// Login logs in with the requests that ask sends. It is called before the first request, and
	// before the first one after again, because the login is valid for some time only (KIP-368).
	// The zero time means that it is valid until the connection ends.
	Login(ctx context.Context, ask func(q Request) (Answer, error)) (again time.Time, err error)
}

// login logs in if that is due. If it fails, the connection is closed. lock is held, so that no
// other request comes between those of the login.
func (p *Peer) login(ctx context.Context, c *conn) error {
	if !c.loginDue() {
		return nil
	}

	return p.exclusively(ctx, c, func(ask func(Request) (Answer, error)) (err error) {
		c.loginAt, err = c.session.Login(ctx, ask)
		return err
	})
}

// exclusively lets exchange send its requests, and closes the connection if it fails. lock is held.
func (p *Peer) exclusively(ctx context.Context, c *conn, exchange func(ask func(Request) (Answer, error)) error) error {
	ended := make(chan struct{})
	defer close(ended)
	go func() { // ends with this call; Close must not wait for the exchange
		select {
		case <-p.closing:
			c.close(ErrClosed)
		case <-ended:
		}
	}()

	err := exchange(func(q Request) (Answer, error) {
		w := p.newPendingRequest(ctx)
		if err := p.write(ctx, q, c, w); err != nil {
			return Answer{}, err
		}
		return p.await(ctx, q, c, w)
	})
	if err != nil {
		c.close(err)
	}
	return err
}
