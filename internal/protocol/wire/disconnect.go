// SPDX-License-Identifier: Apache-2.0

package wire

// Disconnect closes the connection without waiting for its handler. It may be called on any goroutine.
func (c *Conn) Disconnect() { c.abort() }
