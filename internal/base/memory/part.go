// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"container/list"
	"context"
	"sync"
	"time"
)

// A job that waits asks for a loan again after these delays, because nothing announces that the process has become smaller.
const (
	firstLoanRetry = usageMaxAge
	lastLoanRetry  = time.Second
)

// A Part is a share, or a piece of one, from which work reserves memory. It is safe for concurrent use.
//
//   - Its own bytes are granted in the order of arrival. No other part can take them.
//   - Work for which they do not suffice gets a loan, if the process has the memory free. Otherwise the work waits.
//   - Work that is larger than the part and gets no loan runs when the part is empty.
//
// A holder of a reservation must not wait for a second one of the same part. It calls Resize or TryResize, which never wait, so
// holders of partial reservations cannot deadlock.
type Part struct {
	budget *Budget
	use    Use
	size   int64

	mu sync.Mutex // It guards what follows. Borrow is called while it is held.
	// own is what the reservations hold without a loan. It can exceed size.
	own   int64
	queue list.List // of *claim
}

// A claim is a call of Reserve that waits.
type claim struct {
	n       int64
	granted Reservation // It is set before ready is closed.
	ready   chan struct{}
}

// A Reservation is memory of a Part. It belongs to one goroutine at a time, and must not be used after it was copied.
// The zero value holds nothing, and can only be released.
type Reservation struct {
	part          *Part
	own, borrowed int64
}

// NewPart returns a part of size bytes. Its reservations and waits count for that use.
func (b *Budget) NewPart(use Use, size int64) *Part { return &Part{budget: b, use: use, size: size} }

// Size returns the bytes that the part grants without a loan.
func (p *Part) Size() int64 { return p.size }

// Used returns what the reservations hold without a loan.
func (p *Part) Used() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.own
}

// Free returns about how many bytes could be reserved without a wait, including loans.
func (p *Part) Free() int64 { return max(p.size-p.Used(), 0) + p.budget.Lendable() }

// Short tells whether work waits in the part.
func (p *Part) Short() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.queue.Len() > 0
}

// Empty returns a reservation of no bytes, which can be resized.
func (p *Part) Empty() Reservation { return Reservation{part: p} }

// TryReserve is Reserve for work that does not wait.
func (p *Part) TryReserve(n int64) (Reservation, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.Empty()
	ok := r.growLocked(max(n, 0), p.queue.Len() == 0)
	return r, ok
}

// Reserve waits until it has n bytes, or ctx ends.
func (p *Part) Reserve(ctx context.Context, n int64) (Reservation, error) {
	p.mu.Lock()
	r := p.Empty()
	if r.growLocked(max(n, 0), p.queue.Len() == 0) {
		p.mu.Unlock()
		return r, nil
	}
	c := &claim{n: n, granted: r, ready: make(chan struct{})}
	place := p.queue.PushBack(c)
	p.mu.Unlock()

	defer p.budget.BeginWait(p.use)()
	retry := time.NewTimer(firstLoanRetry)
	defer retry.Stop()
	for delay := firstLoanRetry; ; {
		select {
		case <-c.ready:
			return c.granted, nil
		case <-retry.C:
			p.retry(place)
			delay = min(2*delay, lastLoanRetry)
			retry.Reset(delay)
		case <-ctx.Done():
			p.withdraw(place)
			return p.Empty(), ctx.Err()
		}
	}
}

// retry asks for a loan for a claim, wherever it is in the queue.
func (p *Part) retry(place *list.Element) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := place.Value.(*claim)
	select {
	case <-c.ready:
		return
	default:
	}

	if c.granted.growLocked(c.n, false) {
		p.queue.Remove(place)
		close(c.ready)
		p.grantLocked()
	}
}

// withdraw ends a claim, which may have been granted just now.
func (p *Part) withdraw(place *list.Element) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue.Remove(place)
	r := &place.Value.(*claim).granted
	r.shrinkLocked(r.Bytes())
}

func (p *Part) grantLocked() {
	for first := p.queue.Front(); first != nil; first = p.queue.Front() {
		c := first.Value.(*claim)
		if !c.granted.growLocked(c.n, true) {
			return
		}
		p.queue.Remove(first)
		close(c.ready)
	}
}

// Bytes returns the size of the reservation.
func (r *Reservation) Bytes() int64 { return r.own + r.borrowed }

// Release returns the memory. Further calls do nothing.
func (r *Reservation) Release() { r.Resize(0) }

// TryResize changes the reservation to n bytes. It returns false, and changes nothing, if there is no room for the growth.
func (r *Reservation) TryResize(n int64) bool {
	more := max(n, 0) - r.Bytes()
	if more == 0 {
		return true
	}

	r.part.mu.Lock()
	defer r.part.mu.Unlock()
	if more < 0 {
		r.shrinkLocked(-more)
		return true
	}
	return r.growLocked(more, r.part.queue.Len() == 0)
}

// Resize changes the reservation to n bytes, even if that overdraws the part. It is for memory that is allocated already.
func (r *Reservation) Resize(n int64) {
	if r.TryResize(n) {
		return
	}

	r.part.mu.Lock()
	defer r.part.mu.Unlock()
	r.addOwnLocked(n - r.Bytes())
}

// growLocked adds n bytes if there is room. Unless it is the reservation's turn, they can only be a loan.
func (r *Reservation) growLocked(n int64, hasTurn bool) bool {
	p := r.part
	switch {
	case n <= 0:
	case hasTurn && p.own+n <= p.size:
		r.addOwnLocked(n)
	case p.budget.Borrow(p.use, n):
		r.borrowed += n
		p.budget.accounts[p.use].reserved.Add(n)
	case hasTurn && p.own == r.own:
		r.addOwnLocked(n)
	default:
		return false
	}
	return true
}

// shrinkLocked returns n bytes, the borrowed ones first.
func (r *Reservation) shrinkLocked(n int64) {
	p := r.part
	repaid := min(n, r.borrowed)
	if repaid > 0 {
		r.borrowed -= repaid
		p.budget.Repay(p.use, repaid)
		p.budget.accounts[p.use].reserved.Add(-repaid)
	}

	r.addOwnLocked(repaid - n)
	p.grantLocked()
}

func (r *Reservation) addOwnLocked(n int64) {
	p := r.part
	r.own += n
	p.own += n
	p.budget.loans.reserved.Add(n)
	p.budget.accounts[p.use].reserved.Add(n)
}
