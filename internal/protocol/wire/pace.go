// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"sync/atomic"
	"time"
)

// A Pace classifies a connection by how long it holds memory. Connections of different paces wait in different queues, and some
// memory is kept for the quicker ones. That matters only while the process has nothing left to lend.
type Pace int

const (
	// PaceNew is the pace of a connection that has not shown its pace yet.
	PaceNew Pace = iota
	// PacePrompt is that of a connection that has sent promptRequests, and has not been slow lately.
	PacePrompt
	// PaceSlow is that of a connection whose request, commit or response took longer than slowExchange, within the last slowFor.
	PaceSlow
	// PaceNode is that of a connection whose last request was authorized as a node's. See Conn.SetFromNode.
	PaceNode
	// Paces is the number of paces.
	Paces
)

const (
	// promptRequests is more than a client sends before its first records, so that a slow one shows itself before it is prompt.
	promptRequests = 8
	slowExchange   = time.Second
	slowFor        = 30 * time.Second
)

// pacing has what decides the pace of a connection. Both of its goroutines use it.
type pacing struct {
	fromNode atomic.Bool
	// requests counts up to promptRequests.
	requests atomic.Int32
	// slowUntil is a time as Server.nanos. The first request after that time resets it to 0.
	slowUntil atomic.Int64
}

// Pace returns the present pace of the connection.
func (c *Conn) Pace() Pace {
	switch p := &c.pacing; {
	case p.fromNode.Load():
		return PaceNode
	case p.slowUntil.Load() != 0:
		return PaceSlow
	case p.requests.Load() >= promptRequests:
		return PacePrompt
	}
	return PaceNew
}

// SetFromNode says whether the current request is authorized as a node's. Then its response and the next frame use the memory of
// nodes, which no client can take.
func (c *Conn) SetFromNode(fromNode bool) {
	if c.pacing.fromNode.Load() != fromNode {
		c.pacing.fromNode.Store(fromNode)
	}
}

// noteRequest is called on the reader goroutine for each frame that has arrived.
func (c *Conn) noteRequest() {
	p := &c.pacing
	if p.requests.Load() < promptRequests {
		p.requests.Add(1)
	}
	if until := p.slowUntil.Load(); until != 0 && c.s.nanos(c.now) > until {
		p.slowUntil.CompareAndSwap(until, 0)
	}
	if c.in.frameStart != 0 {
		c.noteHeld(time.Duration(c.s.nanos(c.now)-c.in.frameStart), c.now)
	}
}

// noteHeld records that the connection has held memory for the time d, until now, while it waited for a peer.
func (c *Conn) noteHeld(d time.Duration, now time.Time) {
	if d > slowExchange {
		c.pacing.slowUntil.Store(c.s.nanos(now.Add(slowFor)))
	}
}

// poolFor returns the pool of an authenticated connection of that pace.
func (s *Server) poolFor(pace Pace) *pool {
	if pace == PaceNode {
		return s.nodes
	}
	return s.pool
}

// recognizeNode gives a connection that is about to wait the memory of nodes, if the header of its frame shows that it may have it.
// So not even the first request of a node waits behind clients.
func (c *Conn) recognizeNode() {
	if c.in.pool != c.s.pool || c.s.cfg.IsFromNode == nil || c.in.frameSize == 0 {
		return
	}

	anyKind := func(int16, int16) (Kind, bool) { return Kind{}, true }
	h, _, _, err := parseHeader(c.in.buf.b[c.in.start+4:c.in.end], anyKind)
	if err == nil && c.s.cfg.IsFromNode(c, h.key, h.clientID) {
		c.SetFromNode(true)
		c.in.pool = c.s.nodes
	}
}
