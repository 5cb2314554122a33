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
	ended := make(chan struct{})
	defer close(ended)
	go func() { // ends with this call; Close must not wait for the login
		select {
		case <-p.closing:
			c.close(ErrClosed)
		case <-ended:
		}
	}()
	again, err := c.session.Login(ctx, func(q Request) (Answer, error) {
		w := p.newPendingRequest(ctx)
		if err := p.write(ctx, q, c, w); err != nil {
			return Answer{}, err
		}
		return p.await(ctx, q, c, w)
	})
	if err != nil {
		c.close(err)
		return err
	}
	c.loginAt = again
	return nil
}
