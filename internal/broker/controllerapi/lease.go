// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"context"
	"sync"
	"time"
)

// lease tells a broker that it cannot have been fenced yet. While it holds, the leader
// of a partition may answer reads from memory without asking another node.
//
// The controller fences a broker one session after it received the last heartbeat,
// which is after that was sent. A controller that has been replaced may still answer
// heartbeats until Raft makes it step down. The next one grants a full session, at
// least an election timeout after the old one was last active. So:
//
//	heartbeat sent            election     session
//	|<---- the lease ---->|<- margin ->|
//	|<---------------- not fenced ----------------->
//
// An answer counts once this broker has applied the metadata that it was decided on: a
// broker that was fenced is unfenced by its first heartbeat, and does not know yet
// which partitions it has lost.
//
// The answers of a controller in the same process prove nothing: after the process was
// suspended, that controller still considers itself active. It steps down within two
// election timeouts, because Raft's leaders do so without a majority (CheckQuorum). So
// there the lease holds if this process has been running for that long.
//
// Clocks: Go's monotonic clock runs while a process is suspended (SIGSTOP), but not
// while the machine sleeps, nor in every paused virtual machine. The wall clock is
// corrected after a sleep by the kernel, and after most pauses by time synchronisation.
// So the longer of the two intervals counts. If the wall clock is set ahead, the lease
// ends until the next heartbeat, which is harmless. After a pause that neither clock
// shows, the lease holds for too long.
//
// Concurrency: mu is a leaf.
type lease struct {
	mu       sync.Mutex
	sent     time.Time // of the newest heartbeat that counts
	tickedAt time.Time // of the last tick
	resumed  time.Time // when the last pause of this process ended; zero: there was none
}

const (
	// leaseTick is the time between two ticks; more than maxLeaseGap is a pause of
	// this process.
	leaseTick   = 100 * time.Millisecond
	maxLeaseGap = 250 * time.Millisecond

	// leaseTimeout bounds the wait for the metadata of one answer, and so the number of
	// waiting goroutines.
	leaseTimeout = 10 * time.Second
)

// LeaseTimes are the settings that the lease depends on.
type LeaseTimes struct {
	// Session is broker.session.timeout.ms.
	Session time.Duration
	// Election is the shortest time without a leader after which the controllers elect
	// another.
	Election time.Duration
}

// elapsed is the time since at, by the clock that shows more.
func elapsed(at, now time.Time) time.Duration {
	return max(now.Sub(at), now.Round(0).Sub(at.Round(0)))
}

// renew extends the lease after a heartbeat that was sent at sent was answered.
func (l *lease) renew(sent time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if sent.After(l.sent) {
		l.sent = sent
	}
}

func (l *lease) revoke() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sent = time.Time{}
}

func (l *lease) tick(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.tickedAt.IsZero() && elapsed(l.tickedAt, now) > maxLeaseGap {
		l.resumed = now
	}
	l.tickedAt = now
}

// holds tells whether this broker is certainly not fenced at now. controls: the active
// controller is in this process.
func (l *lease) holds(t LeaseTimes, controls bool, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !controls {
		return !l.sent.IsZero() && elapsed(l.sent, now) < t.Session-t.Election
	}
	// A new controller grants the previous one half a session.
	return maxLeaseGap <= t.Session/2-t.Election && elapsed(l.tickedAt, now) <= maxLeaseGap &&
		(l.resumed.IsZero() || elapsed(l.resumed, now) > 2*t.Election)
}

// run detects pauses of this process until ctx ends.
func (l *lease) run(ctx context.Context) {
	t := time.NewTicker(leaseTick)
	defer t.Stop()
	for {
		l.tick(time.Now())
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
}

// InService tells whether this broker cannot have been fenced yet, so that no other
// leader can have been elected in its place without its knowledge. controls says that
// the active controller is in this process. It sends no request.
func (u *Client) InService(t LeaseTimes, controls bool) bool {
	return u.lease.holds(t, controls, time.Now())
}
