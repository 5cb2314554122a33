// SPDX-License-Identifier: Apache-2.0

package wire

import "net"

// Disconnect closes the connection without waiting for its handler. It may be called on any goroutine.
func (c *Conn) Disconnect() { c.abort() }

// HasClientLeft tells whether the client has closed the connection. While a request waits, the server notices that only after
// seconds. It may be called on any goroutine, and on Windows it knows no more than the server does.
func (c *Conn) HasClientLeft() bool {
	raw := c.raw
	if wrapper, ok := c.nc.(interface{ NetConn() net.Conn }); ok {
		raw = readiness(wrapper.NetConn())
	}
	return c.failed.Load() || peerGone(raw) || hungUp(raw)
}
