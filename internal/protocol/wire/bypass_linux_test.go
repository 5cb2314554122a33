// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"net"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

func TestOnlyASenderThatFillsItsSocketGetsTheBypass(t *testing.T) {
	t.Parallel()
	l := assert.Must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	sender := assert.Must(net.Dial("tcp", l.Addr().String()))
	defer sender.Close()
	c := newConn(NewServer(Config{Borrows: true}), assert.Must(l.Accept()), "CLIENTS", "")
	defer c.abort()

	send(t, sender, make([]byte, quickStartBytes/2))
	c.in.frameSize = connBuffer
	assert.Equal(t, "a small frame gets the bypass", c.bypassFor(PaceNew) != nil, true)
	c.in.frameSize = 1 << 20
	assert.Equal(t, "a large frame that begins slowly gets the bypass", c.bypassFor(PaceNew) != nil, false)

	send(t, sender, make([]byte, quickStartBytes/2))
	for began := time.Now(); c.bypassFor(PaceNew) == nil; {
		if time.Since(began) > time.Minute {
			t.Fatal("a large frame that fills the socket gets no bypass, want one")
		}
	}
}
