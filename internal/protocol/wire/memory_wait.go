// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"context"
	"errors"
	"time"
)

// Connections that find the memory budget used up wait their turn, and TCP makes their clients wait. There is no
// timeout, so these rules must prevent a deadlock:
//
//   - A connection that waits for its first large buffer, or for a small one, has no input buffer of the budget.
//   - The first of a queue for large buffers may take the huge buffer, which is outside the budget and holds the whole
//     frame. Likewise one response at a time is written outside the budget.
//   - All other holders of memory wait for their clients, and the sweeper closes them if these make no progress.

var errNoMemory = errors.New("not enough memory for the request")

const (
	// maxGuestWait is how long a client that has not authenticated may wait for memory.
	maxGuestWait = 10 * time.Second
	// minResponseWaiters is how many responses may wait for memory whatever their size.
	minResponseWaiters = 16
)

// A memoryQueue is a lock of capacity 1 that is granted in the order of arrival. Its holder is the next to get memory.
type memoryQueue chan struct{}

func (q memoryQueue) empty() bool { return len(q) == 0 }

// memoryQueues are the queues of one listener, so that brokers and controllers do not wait behind all clients.
type memoryQueues struct {
	small, large, huge, responses memoryQueue
	// logins and largeLogins wait for the memory of clients that have not authenticated.
	logins, largeLogins memoryQueue
	// growing has the connections that hold a large buffer and need a larger one.
	growing memoryQueue
}

func (s *Server) queuesLocked(listener string) *memoryQueues {
	if s.queues[listener] == nil {
		s.queues[listener] = &memoryQueues{
			logins: make(memoryQueue, 1), largeLogins: make(memoryQueue, 1), small: make(memoryQueue, 1), large: make(memoryQueue, 1),
			huge: make(memoryQueue, 1), responses: make(memoryQueue, 1), growing: make(memoryQueue, 1),
		}
	}
	return s.queues[listener]
}

// queueFor returns the queue in which the connection waits for an input buffer of n bytes.
func (c *Conn) queueFor(n int) memoryQueue {
	switch {
	case c.in.pool == c.s.guests && n > connBuffer:
		return c.queues.largeLogins
	case c.in.pool == c.s.guests:
		return c.queues.logins
	case n <= connBuffer:
		return c.queues.small
	case c.in.pool.isHuge(n):
		return c.queues.huge
	case c.in.bufferSize() > connBuffer:
		return c.queues.growing
	}
	return c.queues.large
}

// awaitSpace waits for the buffer that ensureSpace could not get.
func (c *Conn) awaitSpace() error {
	c.phase.Store(phaseServe)
	c.StartDeferred()
	n := c.in.prepareRead()
	if n == 0 {
		return nil
	}
	if n > connBuffer {
		n = c.in.frameSize // It must not have to wait a second time.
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
	q := c.queueFor(n)
	err := c.in.pool.await(ctx, q, func() bool {
		if c.in.moveTo(c.in.pool.tryGet(n)) {
			return true
		}
		mayTakeHuge := q == c.queues.growing || (q == c.queues.large && c.queues.growing.empty() && c.queues.huge.empty())
		return mayTakeHuge && c.in.moveTo(c.in.pool.tryGetHuge(n))
	})
	if c.in.frameStart != 0 {
		c.in.frameStart += int64(time.Since(began)) // The client is not to blame for this time.
	}
	return err
}

// reserveResponse waits until a large response may be written, and returns the bytes to pass to pool.unreserve.
//
// A response takes memory while it waits. So the connection is closed if those that wait are as large as the budget.
func (c *Conn) reserveResponse(size int64) (int64, error) {
	p := c.s.pool
	charge := min(size, p.limit/2)
	if c.queues.responses.empty() && p.reserve(charge) {
		return charge, nil
	}

	waiters := p.waitingResponses.Add(1)
	defer p.waitingResponses.Add(-1)
	total := p.waitingResponseBytes.Add(size)
	defer p.waitingResponseBytes.Add(-size)
	if waiters > minResponseWaiters && total > p.limit {
		c.fail(Overload, errNoMemory)
		return 0, errNoMemory
	}

	err := p.await(c.ctx, c.queues.responses, func() bool {
		if p.reserve(charge) {
			return true
		}
		if !p.extraResponse.CompareAndSwap(false, true) {
			return false
		}
		charge = outsideBudget
		return true
	})
	return charge, err
}

// await waits for its turn in q, and then calls try whenever memory was released, until it succeeds.
func (p *pool) await(ctx context.Context, q memoryQueue, try func() bool) error {
	p.waiting.Add(1)
	defer p.waiting.Add(-1)
	select {
	case q <- struct{}{}:
		defer func() { <-q }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}

	for {
		released := p.nextRelease()
		if try() {
			return nil
		}
		select {
		case <-released:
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
