// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"context"
	"errors"
	"time"

	"gregor/internal/base/memory"
)

// Connections that find the memory budget used up wait their turn, and TCP makes their clients wait. There is no
// timeout, so these rules must prevent a deadlock:
//
//   - A connection that waits for its first large buffer, or for a small one, has no input buffer of the budget.
//   - The first of a queue for large buffers may take the huge buffer, which is outside the budget and holds the whole
//     frame.
//   - A response never waits for a buffer.
//   - All other holders of memory wait for their clients, and the sweeper closes them if these make no progress.

var errNoMemory = errors.New("not enough memory for the request")

const (
	// maxGuestWait is how long a client that has not authenticated may wait for memory.
	maxGuestWait = 10 * time.Second
	// loanRetry is how often the first of a queue asks for a loan, because nothing announces that the process has become smaller.
	loanRetry = 250 * time.Millisecond
)

// A memoryQueue is a lock of capacity 1 that is granted in the order of arrival. Its holder is the next to get memory.
type memoryQueue chan struct{}

func (q memoryQueue) empty() bool { return len(q) == 0 }

// memoryQueues are the queues of the connections of one listener and pace.
type memoryQueues struct {
	small, large, huge memoryQueue
	// logins and largeLogins wait for the memory of clients that have not authenticated.
	logins, largeLogins memoryQueue
	// growing has the connections that hold a large buffer and need a larger one.
	growing memoryQueue
}

func (s *Server) queuesLocked(listener string) *[Paces]memoryQueues {
	if s.queues[listener] == nil {
		s.queues[listener] = new([Paces]memoryQueues)
		for pace := range Paces {
			s.queues[listener][pace] = memoryQueues{
				logins: make(memoryQueue, 1), largeLogins: make(memoryQueue, 1), small: make(memoryQueue, 1), large: make(memoryQueue, 1),
				huge: make(memoryQueue, 1), growing: make(memoryQueue, 1),
			}
		}
	}
	return s.queues[listener]
}

// queueFor returns the queue in which the connection waits for an input buffer of n bytes.
func (c *Conn) queueFor(n int, pace Pace) memoryQueue {
	queues := &c.queues[pace]
	switch {
	case c.in.pool == c.s.guests && n > connBuffer:
		return queues.largeLogins
	case c.in.pool == c.s.guests:
		return queues.logins
	case n <= connBuffer:
		return queues.small
	case c.in.pool.isHuge(n):
		return queues.huge
	case c.in.bufferSize() > connBuffer:
		return queues.growing
	}
	return queues.large
}

// awaitSpace waits for the buffer that ensureSpace could not get.
func (c *Conn) awaitSpace() error {
	c.phase.Store(phaseServe)
	c.StartDeferred()
	c.recognizeNode()
	if c.ensureSpace() {
		return nil
	}

	pace := c.Pace()
	n := c.in.prepareRead(pace)
	if n == 0 {
		return nil
	}
	if n > connBuffer {
		n = c.in.frameSize // It must not have to wait a second time.
	} else {
		c.in.pool.waitingSmall.Add(1)
		defer c.in.pool.waitingSmall.Add(-1)
	}
	if c.in.buf != nil && c.in.bufferSize() <= connBuffer {
		c.in.moveTo(&buffer{b: make([]byte, c.in.buffered()), class: unpooled})
	}

	ctx := c.parked
	if !c.authenticated.Load() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, maxGuestWait, errNoMemory)
		defer cancel()
	}

	began := time.Now()
	queues, q := &c.queues[pace], c.queueFor(n, pace)
	try := func() bool {
		if c.in.tryMove(n, pace) {
			return true
		}
		mayTakeHuge := q == queues.growing || (q == queues.large && queues.growing.empty() && queues.huge.empty())
		return mayTakeHuge && c.in.moveTo(c.in.pool.tryGetHuge(n))
	}
	bypass, isDoubtful := c.bypassFor(pace)
	pass, err := bypass.Await(ctx, Demand{Pace: pace, Bytes: sizeFor(n), IsDoubtful: isDoubtful}, func(ctx context.Context) error {
		return c.in.pool.await(ctx, q, try)
	})
	if pass != nil {
		c.in.moveTo(c.in.pool.allocate(n))
		c.in.buf.pass = pass
	}
	if c.in.frameStart != 0 {
		c.in.frameStart += int64(time.Since(began)) // The client is not to blame for this time.
	}
	return err
}

// A quick sender gets quickStartBytes of a large frame into the socket within quickStartTime. That is about 1 MB a second, and fits
// the first receive window.
const (
	quickStartBytes = 48 << 10
	quickStartTime  = 50 * time.Millisecond
)

// bypassFor returns the bypass, or nil for a sender that begins a large frame slowly. Watching the socket takes no memory, so even
// slow senders that keep arriving leave the bypass to quick ones.
//
// A busy node looks late, when even a slow sender has filled the socket. So a sender is doubtful unless the kernel's times show its rate.
// A quick sender that was idle before the frame is doubtful too.
func (c *Conn) bypassFor(pace Pace) (_ *Bypass, isDoubtful bool) {
	bypass := c.in.pool.bypass
	// TLS may have taken all of a shorter remainder from the socket.
	if bypass == nil || pace == PaceSlow || c.in.frameSize-c.in.buffered() < 2*connBuffer {
		return bypass, false
	}

	for began := time.Now(); ; time.Sleep(quickStartTime / 10) {
		isLastLook := time.Since(began) >= quickStartTime
		n, took, isKnown := unreadBytes(c.raw)
		if !isKnown || n >= quickStartBytes {
			return bypass, took > quickStartTime*time.Duration(n)/quickStartBytes
		}
		if isLastLook {
			return nil, false
		}
	}
}

// await waits for its turn in q, and then calls try whenever memory was released, until it succeeds.
func (p *pool) await(ctx context.Context, q memoryQueue, try func() bool) error {
	p.waiting.Add(1)
	defer p.waiting.Add(-1)
	defer p.process.BeginWait(memory.Requests)()
	select {
	case q <- struct{}{}:
		defer func() { <-q }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}

	retry := time.NewTicker(loanRetry)
	defer retry.Stop()
	for {
		released := p.nextRelease()
		if try() {
			return nil
		}
		select {
		case <-released:
		case <-retry.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// nextRelease returns a channel that the next wake closes.
func (p *pool) nextRelease() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.released == nil {
		p.released = make(chan struct{})
	}
	return p.released
}

// wake makes the first of each queue try again.
func (p *pool) wake() {
	if p.waiting.Load() == 0 {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.released != nil {
		close(p.released)
		p.released = nil
	}
}
