// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"sync"
	"time"
)

// Limits are the connection limits. They can be changed while the server runs. Zero means no limit,
// except for MaxPerIP and PerIP, where it allows no connection, as in Kafka.
//
// Differs from Kafka: max.connections=0 is no limit. In Kafka it allows no connection, not even one
// to change it.
type Limits struct {
	// MaxConnections is max.connections. At the limit the server accepts no connection until one
	// closes, except on listeners in Exempt.
	MaxConnections int
	// MaxPerIP and PerIP are max.connections.per.ip and its overrides. Further connections are
	// closed.
	MaxPerIP int
	PerIP    map[string]int
	// MaxPerSec is max.connection.creation.rate. Further connections wait, all but
	// the first in the system's queue.
	MaxPerSec int
	// Listeners are additional limits of single listeners, by name.
	Listeners map[string]ListenerLimits
	// Exempt are the listeners for brokers and controllers. MaxConnections and MaxPerSec do not
	// apply to them, so that clients at the limit do not block replication.
	Exempt map[string]bool
}

// ListenerLimits are the connection limits of one listener.
type ListenerLimits struct{ MaxConnections, MaxPerSec int }

// SetLimits changes the limits. Existing connections above a new limit stay open. The caller must
// not change the maps afterwards.
func (s *Server) SetLimits(l Limits) {
	s.limits.Store(&l)
	s.mu.Lock()
	s.signalRoomLocked()
	s.mu.Unlock()
}

// signalRoomLocked makes the waiting listeners check the limits again.
func (s *Server) signalRoomLocked() {
	close(s.slotFreed)
	s.slotFreed = make(chan struct{})
}

// atLimitLocked tells whether a listener must not accept another connection.
func (s *Server) atLimitLocked(listener string) bool {
	l := s.limits.Load()
	if l.MaxConnections > 0 && len(s.conns) >= l.MaxConnections && !l.Exempt[listener] {
		return true
	}
	own := l.Listeners[listener].MaxConnections
	return own > 0 && s.perListener[listener] >= own
}

// perIPLimit returns the connection limit of an address.
func (s *Server) perIPLimit(ip string) int {
	l := s.limits.Load()
	if n, ok := l.PerIP[ip]; ok {
		return n
	}
	return l.MaxPerIP
}

// rateLimiter is a token bucket with the tokens of one second.
type rateLimiter struct {
	mu     sync.Mutex // guards next
	fullAt time.Time  // when the bucket is full again
}

// take takes a token and returns how long to wait for it.
func (p *rateLimiter) take(now time.Time, perSecond int) time.Duration {
	if perSecond <= 0 {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fullAt.Before(now) {
		p.fullAt = now
	}
	each := time.Second / time.Duration(perSecond)
	wait := p.fullAt.Sub(now) - (time.Second - each)
	p.fullAt = p.fullAt.Add(each)
	return max(0, wait)
}

// awaitRate waits until the creation rates of the server and of the listener allow a new connection. It
// returns false if the server closes.
func (s *Server) awaitRate(own *rateLimiter, listener string) bool {
	l := s.limits.Load()
	now := time.Now()
	wait := own.take(now, l.Listeners[listener].MaxPerSec)
	if !l.Exempt[listener] {
		wait = max(wait, s.accepts.take(now, l.MaxPerSec))
	}
	if wait == 0 {
		return true
	}
	if s.cfg.Delayed != nil {
		s.cfg.Delayed(listener, wait)
	}
	return s.wait(wait)
}
