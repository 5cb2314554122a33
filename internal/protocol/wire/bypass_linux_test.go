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
	getsBypass := func() bool {
		bypass, _ := c.bypassFor(PaceNew)
		return bypass != nil
	}

	send(t, sender, make([]byte, quickStartBytes/2))
	c.in.frameSize = connBuffer
	assert.Equal(t, "a small frame gets the bypass", getsBypass(), true)
	c.in.frameSize = 1 << 20
	assert.Equal(t, "a large frame that begins slowly gets the bypass", getsBypass(), false)

	time.Sleep(quickStartTime)
	send(t, sender, make([]byte, quickStartBytes/2))
	for began := time.Now(); !getsBypass(); {
		if time.Since(began) > time.Minute {
			t.Fatal("a large frame that fills the socket gets no bypass, want one")
		}
	}
	_, isDoubtful := c.bypassFor(PaceNew)
	assert.Equal(t, "a sender that has filled the socket slowly is doubtful", isDoubtful, true)
}

func TestQuickSenderIsRecognizedLate(t *testing.T) {
	t.Parallel()
	l, s := assert.Must(net.Listen("tcp", "127.0.0.1:0")), NewServer(Config{Borrows: true})
	defer l.Close()
	for range 100 { // On a busy machine the sender may really be slow.
		sender := assert.Must(net.Dial("tcp", l.Addr().String()))
		send(t, sender, make([]byte, quickStartBytes))
		time.Sleep(2 * quickStartTime)
		c := newConn(s, assert.Must(l.Accept()), "CLIENTS", "")
		c.in.frameSize = 1 << 20
		bypass, isDoubtful := c.bypassFor(PaceNew)
		c.abort()
		assert.NoError(t, sender.Close())
		if bypass != nil && !isDoubtful {
			return
		}
	}
	t.Error("a quick sender is always doubtful, want it to be recognized")
}
