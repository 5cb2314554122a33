// SPDX-License-Identifier: Apache-2.0

package peer

import (
	"context"
	"errors"
	"time"
)

// Check asks which node a new connection has reached, after the login and before the first request. An address proves
// nothing: another node may have it by now, and a name may still lead there.
//
// An error closes the connection. If the answer neither proves nor disproves that it is the right node, the connection
// is used for unprovenFor, and is then replaced unless a second check proves it.
type Check func(ask func(q Request) (Answer, error)) (proven bool, err error)

const unprovenFor = 10 * time.Second

var errUnproven = errors.New("the node does not prove who it is")

// To returns the configuration of connections that must reach the node with that id.
func (c Config) To(node int32) Config {
	if c.CheckNode != nil {
		c.Check = c.CheckNode(node)
	}
	return c
}

func (c *conn) checkDue() bool { return !c.checkAt.IsZero() && !time.Now().Before(c.checkAt) }

// check runs Config.Check if that is due. If it fails, the connection is closed. lock is held.
func (p *Peer) check(ctx context.Context, c *conn) error {
	if !c.checkDue() {
		return nil
	}

	return p.exclusively(ctx, c, func(ask func(Request) (Answer, error)) error {
		proven, err := p.cfg.Check(ask)
		switch {
		case err != nil:
			return err
		case proven:
			c.checkAt = time.Time{}
		case c.checkAt.Equal(c.created):
			c.checkAt = time.Now().Add(unprovenFor)
		default:
			return errUnproven
		}
		return nil
	})
}
