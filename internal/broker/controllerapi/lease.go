// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/extension"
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
// The session and the election timeout are those of the controller, which names them in each answer. Where the
// session is too short for that margin, a new controller adds a grace period to the first sessions.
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
	sent     time.Time     // of the newest heartbeat that counts
	length   time.Duration // of the lease that the answer to that heartbeat has granted
	tickedAt time.Time     // of the last tick
	resumed  time.Time     // when the last pause of this process ended; zero: there was none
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
	// Grace is what a new controller adds to the first session of each broker.
	Grace time.Duration
}

// NewLeaseTimes returns the times of a controller, with the grace period that lets leases hold for any session and election timeout.
func NewLeaseTimes(session, election time.Duration) LeaseTimes {
	return LeaseTimes{Session: session, Election: election, Grace: max(election+2*maxLeaseGap-session/2, 0)}
}

// length is how long a lease holds after its heartbeat was sent. It ends before the controller that has answered can fence the
// broker, and before a successor can.
func (t LeaseTimes) length() time.Duration {
	return min(t.Session-min(t.Election, t.Session/4), t.Session+t.Grace-t.Election)
}

func (t LeaseTimes) setIn(tags *kmsg.Tags) {
	var b []byte
	for _, d := range []time.Duration{t.Session, t.Election, t.Grace} {
		b = binary.AppendVarint(b, int64(d))
	}
	tags.Set(extension.TagSession, b)
}

// leaseTimesOf returns false if the tag is missing or malformed.
func leaseTimesOf(tags *kmsg.Tags) (t LeaseTimes, ok bool) {
	b, _ := extension.Find(tags, extension.TagSession)
	for _, d := range []*time.Duration{&t.Session, &t.Election, &t.Grace} {
		value, n := binary.Varint(b)
		if n <= 0 || value < 0 {
			return LeaseTimes{}, false
		}
		*d, b = time.Duration(value), b[n:]
	}
	return t, true
}

// elapsed is the time since at, by the clock that shows more.
func elapsed(at, now time.Time) time.Duration {
	return max(now.Sub(at), now.Round(0).Sub(at.Round(0)))
}

// renew extends the lease after a heartbeat that was sent at sent was answered.
func (l *lease) renew(sent time.Time, length time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if sent.After(l.sent) {
		l.sent, l.length = sent, length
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
// controller is in this process, and has the times t.
func (l *lease) holds(t LeaseTimes, controls bool, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !controls {
		return !l.sent.IsZero() && elapsed(l.sent, now) < l.length
	}
	// A new controller grants the previous one half a session.
	return maxLeaseGap <= t.Session/2+t.Grace-t.Election && elapsed(l.tickedAt, now) <= maxLeaseGap &&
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
func (u *Client) InService(controls bool) bool {
	return u.lease.holds(u.cfg.Times, controls, time.Now())
}

// namesTimes is registered among the features of a controller, because a broker of 0.10 shortens its lease beside a voter without
// it. It is never finalized, and is not in ApiVersions.
var namesTimes = meta.FeatureRange{Name: "gregor.lease.times"}

// ControllerFeatures returns what a controller registers, given the features that its node supports.
func ControllerFeatures(supported []meta.FeatureRange, session time.Duration) []meta.FeatureRange {
	return append(slices.Clip(supported), namesTimes, sessionFeature(session))
}

// Session returns broker.session.timeout.ms of the controller that has answered the last heartbeat, or 0 before the first answer.
func (u *Client) Session() time.Duration { return time.Duration(u.session.Load()) }
