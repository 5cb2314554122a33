// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/memory"
)

// This file decides which HTTP request gets memory, for all services. The collector has a Pool of
// its own, and the other services of a process share one (metered.go).
//
// A request cannot reserve all its memory at its start, because a client could announce 8 MiB and
// send nothing. So a request reserves in steps, and requests that each hold a part of their memory
// could wait for each other for ever. A step is granted by the first of these rules that applies:
//
//  1. The step fits into the pool's own memory, or into a loan from the process.
//  2. The request is small, and fits into a margin beyond the pool's size.
//  3. No other request has the overdraft. The request gets the overdraft, and waits no more.
//  4. Otherwise the request waits, the smallest request first. Meanwhile the pool aborts the
//     requests whose clients are too slow at sending or reading (pace.go).
//
// A request that waits for the brokers is never aborted: its records may be stored already, and
// the client's retry would store them again. Such a request ends by its delivery timeout.
//
// For example, ten uploads that need 8 MiB each arrive at a pool of 25 MiB. When each upload holds
// 2.5 MiB, the pool is full. One upload gets the overdraft and finishes, and the next one follows.

const (
	// A request whose body or response has up to smallBytes is small. Small requests have a margin
	// of a quarter of the pool's size, so that they rarely wait for large requests.
	smallBytes, marginsPerShare = 256 << 10, 4
	// largestSmallDemand is what a small stream needs just before its end. A small body that expands
	// beyond this size gets no memory of the margin.
	largestSmallDemand = copiesWhenComplete * (smallBytes + stepBytes)
	// longestMemoryWait is the time after which a request that waits for memory is refused.
	longestMemoryWait = 30 * time.Second
	// patienceWithSmaller replaces patience for a slow request that is smaller than the waiting one.
	patienceWithSmaller = 10 * time.Second
	// memoryRetry is how often a pool with waiting requests looks for a loan or a slow request.
	memoryRetry = 25 * time.Millisecond
)

// A Pool divides memory among HTTP requests. It is safe for concurrent use.
type Pool struct {
	budget *memory.Budget
	part   *memory.Part
	// ceiling is the size up to which loans may enlarge the pool. In a pool with a ceiling, the
	// requests of one network get half of the memory. The ceiling is 0 in the shared pool.
	ceiling int64

	// mu guards the following fields, and the changing fields of the pool's holds. The mutexes of
	// the Part and of a Pace are taken under it.
	mu sync.Mutex
	// holders are the requests that have memory, and queue has the waiting requests in their order.
	holders map[*Hold]struct{}
	queue   []*Hold
	// overdrawn is the request that has the overdraft, or nil.
	overdrawn *Hold
	// held is the memory of all holders, and inMargin is the part of it that rule 2 has granted.
	held, inMargin int64
	heldByNetwork  map[netip.Prefix]int64
	// hasRetryTimer is set while a call of retry is pending, which it is whenever a request waits.
	hasRetryTimer bool
	// awaitsRetry is set when a search for slow requests has found none. The next search then waits
	// for the timer, because a search visits all holders.
	awaitsRetry bool
}

// NewPool returns a pool of size bytes for a server that strangers can reach. Loans may enlarge the
// pool up to ceiling bytes, and the requests of one network get half of the pool. The pool also limits
// the unread bytes of waiting HTTP/2 requests (http2.go).
func NewPool(b *memory.Budget, size, ceiling int64) *Pool {
	return newPool(b, b.NewPart(memory.Services, size), max(size, ceiling))
}

func newPool(b *memory.Budget, part *memory.Part, ceiling int64) *Pool {
	return &Pool{budget: b, part: part, ceiling: ceiling, holders: map[*Hold]struct{}{}, heldByNetwork: map[netip.Prefix]int64{}}
}

// A Hold is the memory that one request has in a Pool. Release must be called before the request's
// handler returns.
type Hold struct {
	pool    *Pool
	ctx     context.Context // It is the context of the request, and ends a wait.
	pace    *Pace
	network netip.Prefix
	began   time.Time
	// connection is the client's address and port.
	connection string
	// expectedSize is the argument of Pool.Open.
	expectedSize int64
	// yieldsOverdraft makes the overdraft end whenever the reservation shrinks. Otherwise the
	// overdraft lasts until the reservation is empty.
	yieldsOverdraft bool

	// The pool's mutex guards the following fields.
	demand      demand
	reservation memory.Reservation
	// inMargin is the part of the reservation that counts against the margin for small requests.
	inMargin int64
	// rank is the size by which the request got its place in the queue.
	rank int64
	// dequeued is closed when the request leaves the queue. It is nil while the request is not queued.
	dequeued   chan struct{}
	isReleased bool
}

// A demand is what a request asks of its pool.
type demand struct {
	// bytes is all the memory that the request needs now.
	bytes int64
	// size is the length of the body or of the response, as far as it is known.
	size int64
	// isSizeFinal is false for a body of unknown length. Such a body gets no memory of the margin,
	// which it might otherwise block while it waits for more.
	isSizeFinal bool
}

// Open returns an empty hold for a request that comes from Paced. expectedSize is about the length
// of the request's body after decompression, or is negative if that length is unknown.
func (p *Pool) Open(r *http.Request, network netip.Prefix, expectedSize int64) *Hold {
	return &Hold{
		pool: p, ctx: r.Context(), pace: PaceOf(r.Context()), network: network, began: time.Now(), expectedSize: expectedSize,
		connection: r.RemoteAddr, reservation: p.part.Empty(),
	}
}

// Resize changes the memory of the request to that many bytes. A growth may wait, and fails with
// the status 503 after 30 seconds. A request must therefore reserve all that it needs before it
// sends its first record.
func (h *Hold) Resize(bytes int64) error {
	d := demand{bytes: bytes, size: h.expectedSize, isSizeFinal: h.expectedSize >= 0}
	if !d.isSizeFinal {
		d.size = bytes
	}
	return h.await(h.ask(func() demand { return d }))
}

// Release returns all memory of the request. Later demands reserve nothing.
func (h *Hold) Release() {
	h.ask(func() demand {
		h.isReleased = true
		return demand{}
	})
}

// ask replaces the request's demand by the result of update, which runs under the pool's mutex. It
// returns nil if the request has the memory. Otherwise the request is queued, and await must follow.
func (h *Hold) ask(update func() demand) (dequeued <-chan struct{}) {
	p := h.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	h.demand = update()

	switch {
	case h.isReleased || h.demand.bytes <= h.reservation.Bytes():
		p.shrink(h)
	case h.dequeued != nil:
	case (len(p.queue) == 0 || p.overdrawn == h) && p.grant(h):
	default:
		p.enqueue(h)
		p.serveQueue()
		if p.ceiling > 0 && h.dequeued != nil && h.pace.unread.Load() > 0 {
			p.limitUnread()
		}
	}
	return h.dequeued
}

// lower is ask for a caller that cannot wait. It frees the memory that the new demand does not need.
func (h *Hold) lower(update func() demand) {
	p := h.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	h.demand = update()
	if h.demand.bytes <= h.reservation.Bytes() {
		p.shrink(h)
	}
}

// await waits until the request has its memory. dequeued is the result of ask.
func (h *Hold) await(dequeued <-chan struct{}) error {
	if dequeued == nil {
		return nil
	}

	p := h.pool
	defer p.budget.BeginWait(memory.Services)()
	select {
	case <-dequeued:
		return nil
	case <-h.ctx.Done():
	case <-h.pace.aborted.Done():
	case <-time.After(longestMemoryWait):
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.dequeue(h)
	p.serveQueue()
	return Errorf(http.StatusServiceUnavailable,
		"Other large requests use the services' part of the memory limit of %s. Try again", bytesize.Text(p.budget.Limit()))
}

// force grants the request's demand without regard to any limit.
func (h *Hold) force() {
	p := h.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if !h.isReleased {
		p.resize(h, h.reservation.Bytes())
	}
}

// The following methods of Pool are called with its mutex held, except for retry.

// shrink reduces a reservation to its demand, and passes the memory on to the waiting requests.
func (p *Pool) shrink(h *Hold) {
	if h.isReleased {
		h.demand = demand{}
	}
	before, wasQueued := h.reservation.Bytes(), h.dequeued != nil
	if h.demand.bytes == before && !wasQueued {
		return
	}

	p.dequeue(h)
	p.resize(h, before)
	p.setInMargin(h, min(h.inMargin, h.demand.bytes))
	if p.overdrawn == h && (h.yieldsOverdraft || h.demand.bytes == 0) {
		p.overdrawn = nil
	}
	p.serveQueue()
}

// grant enlarges a reservation to its demand by rules 1 to 3, and returns false if none applies.
func (p *Pool) grant(h *Hold) bool {
	before := h.reservation.Bytes()
	isBelowCeiling := p.ceiling == 0 || p.held-before+h.demand.bytes <= p.ceiling
	switch {
	case p.overdrawn == h:
	case isBelowCeiling && !p.isNetworkFull(h) && h.reservation.TryResize(h.demand.bytes):
	case p.fitsMargin(h):
		p.setInMargin(h, h.demand.bytes)
	case p.overdrawn == nil:
		p.overdrawn = h
	default:
		return false
	}

	p.resize(h, before)
	return true
}

// resize gives a reservation the size of its demand, and updates the sums, in which the reservation
// has counted with before bytes.
func (p *Pool) resize(h *Hold, before int64) {
	h.reservation.Resize(h.demand.bytes)
	p.held += h.demand.bytes - before
	p.heldByNetwork[h.network] += h.demand.bytes - before
	if p.heldByNetwork[h.network] == 0 {
		delete(p.heldByNetwork, h.network)
	}

	if h.demand.bytes == 0 {
		delete(p.holders, h)
	} else if before == 0 {
		p.holders[h] = struct{}{}
		h.pace.forgetLag() // A request without memory has delayed nobody.
	}
}

// isNetworkFull reports whether a demand would give the request's network more than half of the
// pool, where the pool includes the loans that it has or could get.
func (p *Pool) isNetworkFull(h *Hold) bool {
	ofNetwork := p.heldByNetwork[h.network] - h.reservation.Bytes() + h.demand.bytes
	if p.ceiling == 0 || ofNetwork <= p.part.Size()/2 {
		return false
	}

	borrowed := p.held - p.part.Used()
	return ofNetwork > min(p.part.Size()+borrowed+p.budget.Lendable(), p.ceiling)/2
}

func (p *Pool) fitsMargin(h *Hold) bool {
	d := h.demand
	isSmall := d.isSizeFinal && d.size <= smallBytes && d.bytes <= largestSmallDemand
	return isSmall && p.inMargin-h.inMargin+d.bytes <= p.part.Size()/marginsPerShare
}

func (p *Pool) setInMargin(h *Hold, bytes int64) {
	p.inMargin += bytes - h.inMargin
	h.inMargin = bytes
}

func (p *Pool) enqueue(h *Hold) {
	h.rank, h.dequeued = h.demand.size, make(chan struct{})
	place, _ := slices.BinarySearchFunc(p.queue, h, func(queued, h *Hold) int {
		return cmp.Or(cmp.Compare(queued.rank, h.rank), queued.began.Compare(h.began), -1)
	})
	p.queue = slices.Insert(p.queue, place, h)
}

// dequeue does nothing for a request that is not queued.
func (p *Pool) dequeue(h *Hold) {
	if h.dequeued == nil {
		return
	}

	place := slices.Index(p.queue, h)
	p.queue = slices.Delete(p.queue, place, place+1)
	close(h.dequeued)
	h.dequeued = nil
}

// serveQueue grants the waiting demands in their order. A demand that cannot be granted holds back
// all later demands. If only its network is full, it holds back only the demands of that network.
func (p *Pool) serveQueue() {
	var blocked []*Hold
	for i := 0; i < len(p.queue); {
		h := p.queue[i]
		if slices.ContainsFunc(blocked, func(earlier *Hold) bool { return earlier.network == h.network }) {
			i++
			continue
		}
		// The first waiter gets a free overdraft even if its step fits. The later waiters would
		// otherwise take the freed memory, and the first one would have to wait again at each step.
		p.overdrawn = cmp.Or(p.overdrawn, h)
		if p.grant(h) {
			p.dequeue(h)
			continue
		}

		blocked = append(blocked, h)
		if !p.isNetworkFull(h) {
			break
		}
	}
	if len(blocked) == 0 {
		return
	}

	p.abortSlowRequests(blocked)
	if !p.hasRetryTimer {
		p.hasRetryTimer = true
		time.AfterFunc(memoryRetry, p.retry)
	}
}

// retry runs on a timer, because nothing announces a possible loan or a client that has become slow.
func (p *Pool) retry() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hasRetryTimer, p.awaitsRetry = false, false
	p.serveQueue()
}

// abortSlowRequests aborts at most one slow request for each waiter.
func (p *Pool) abortSlowRequests(waiters []*Hold) {
	if p.awaitsRetry {
		return
	}

	p.awaitsRetry = true
	for _, waiter := range waiters {
		if slowest := p.slowestFor(waiter); slowest != nil {
			slowest.pace.Abort()
			p.awaitsRetry = false
		}
	}
}

// slowestFor returns the slowest request whose end would help a waiter, or nil if none is too slow.
// It prefers the request with the overdraft, because the end of that request is always enough.
func (p *Pool) slowestFor(waiter *Hold) (slowest *Hold) {
	if p.overdrawn != nil && p.overdrawn.overdueFor(waiter) > 0 {
		return p.overdrawn
	}

	isNetworkFull := p.isNetworkFull(waiter)
	var longest time.Duration
	for h := range p.holders {
		wouldHelp := h != waiter && (!isNetworkFull || h.network == waiter.network)
		if overdue := h.overdueFor(waiter); wouldHelp && overdue > longest {
			slowest, longest = h, overdue
		}
	}
	return slowest
}

// overdueFor is Pace.overdue, but gives more time to a request that is smaller than the waiter. On
// an overloaded machine every request seems slow, and the end of a small request frees little.
func (h *Hold) overdueFor(waiter *Hold) time.Duration {
	if h.demand.size >= waiter.rank {
		return h.pace.overdue()
	}
	return h.pace.overdue() - (patienceWithSmaller - patience)
}
