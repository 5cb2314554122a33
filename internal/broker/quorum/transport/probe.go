// SPDX-License-Identifier: Apache-2.0

package transport

import (
	"context"
	"time"
)

// When a leader's process ends, its connections close long before the election timeout of the
// followers. But a connection may also close for other reasons, which must not cause an
// election. So a follower then dials the leader: if the host refuses the connection, the
// process has ended, and Raft is notified. After any other outcome the election timeout
// decides. (The same rule as for brokers: docs/architecture/membership.md.)

// maxProbes is how often the leader is dialled: a process that is ending may lose its connections
// before its listener.
const maxProbes = 3

// connectionEnded starts a probe if the connection to the leader has closed.
func (l *link) connectionEnded() {
	if l.c.cfg.PortRefuses == nil || !l.raft.Leads(l.to) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.probing || l.closed {
		return
	}
	l.probing = true
	l.wg.Go(func() {
		l.probe()
		l.mu.Lock()
		l.probing = false
		l.mu.Unlock()
	})
}

// probe dials the voter as long as it counts as the leader: at once, after one tick, and after
// two more. Usually a refusal ends its leadership.
func (l *link) probe() {
	for n := range maxProbes {
		t := time.NewTimer(time.Duration(n) * l.c.cfg.Tick)
		select {
		case <-t.C:
		case <-l.ctx.Done():
			t.Stop()
			return
		}
		if !l.raft.Leads(l.to) {
			return
		}
		addr, err := l.c.cfg.Address(l.to)
		if err != nil {
			return
		}
		ctx, cancel := context.WithTimeout(l.ctx, l.c.cfg.Timeout)
		refused := l.c.cfg.PortRefuses(ctx, addr)
		cancel()
		if refused {
			// There are further probes, because a last message of the leader may still be in
			// a queue of this node and make it the leader again. An error means that this
			// node has stopped.
			_ = l.raft.ProcessExited(l.to)
		}
	}
}
