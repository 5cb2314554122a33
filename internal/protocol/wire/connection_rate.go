// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"net"
	"time"
)

// maxRefused bounds the connections that are kept open until they are closed because their address
// opens too many (KIP-612).
//
// Differs from Kafka, which has no bound: above it they are closed at once.
const maxRefused = 1000

// refuse tells whether the address of a new connection has opened too many. The connection is then not
// served. It is closed later, so that the client does not try again at once.
func (s *Server) refuse(nc net.Conn, listener string) bool {
	if s.cfg.ConnectionQuota == nil {
		return false
	}
	wait := s.cfg.ConnectionQuota(listener, hostWithoutPort(nc.RemoteAddr()))
	if wait <= 0 {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing.Load() || len(s.refused) >= maxRefused {
		_ = nc.Close()
		return true
	}
	if s.refused == nil {
		s.refused = map[net.Conn]*time.Timer{}
	}
	s.refused[nc] = time.AfterFunc(wait, func() {
		s.mu.Lock()
		delete(s.refused, nc)
		s.mu.Unlock()
		_ = nc.Close()
	})
	return true
}

// closeRefusedLocked closes the refused connections when the server closes.
func (s *Server) closeRefusedLocked() {
	for nc, t := range s.refused {
		t.Stop()
		_ = nc.Close()
	}
	s.refused = nil
}

// giveBack returns a token that take took for a connection that was refused, so that an address over
// its quota does not use up the rate of the others.
func (p *rateLimiter) giveBack(perSecond int) {
	if perSecond <= 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fullAt = p.fullAt.Add(-time.Second / time.Duration(perSecond))
}

// giveBackRate returns the tokens that awaitRate took.
func (s *Server) giveBackRate(own *rateLimiter, listener string) {
	l := s.limits.Load()
	own.giveBack(l.Listeners[listener].MaxPerSec)
	if !l.Exempt[listener] {
		s.accepts.giveBack(l.MaxPerSec)
	}
}
