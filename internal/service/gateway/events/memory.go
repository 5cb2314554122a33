// SPDX-License-Identifier: Apache-2.0

package events

import (
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/service/httpd"
)

const (
	reservationStep = 8 << 10
	// A request that needs more than smallRequest leaves a margin of the limit to the small ones, such as the events of pages.
	smallRequest, marginsPerLimit = 256 << 10, 16
	// A request that has made a slow request give way waits for that request's memory, for up to handOverWait.
	handOverWait, handOverStep = time.Second, 5 * time.Millisecond
	// decodingRetry is how often a request that waits for its turn at decoding looks for a loan or a slow request.
	decodingRetry = 100 * time.Millisecond
)

// budget limits the bytes of the requests in progress. One network gets at most half. A larger request runs alone.
// A request for which there is no room takes the memory of a slow request, or is refused.
//
// Concurrency: guarded by mu, under which the mutex of a Pace is taken.
type budget struct {
	process *memory.Budget
	limit   int
	// mayBorrow is by how much a loan may raise a limit that was scaled down.
	mayBorrow int
	// largest is the most that one request may take.
	largest int

	mu             sync.Mutex
	used, borrowed int
	byNetwork      map[netip.Prefix]int
	holders        map[*reservation]struct{}
}

func newBudget(limit int) *budget {
	return &budget{
		process: memory.Process(), limit: limit, largest: limit / 2,
		byNetwork: map[netip.Prefix]int{}, holders: map[*reservation]struct{}{},
	}
}

func (b *budget) bytes() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return int64(b.used)
}

// add changes the memory of a request, and returns false if there is no room.
func (b *budget) add(r *reservation, n int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	own := b.byNetwork[r.network] + n
	margin := 0
	if r.held+n > smallRequest {
		margin = b.limit / marginsPerLimit
	}
	if alone := b.used == r.held; n > 0 && !b.makeRoom(b.used+n+margin, own+margin) && !alone {
		return false
	}

	b.used, b.byNetwork[r.network] = b.used+n, own
	r.held += n
	b.holders[r] = struct{}{}
	if own == 0 {
		delete(b.byNetwork, r.network)
	}
	if r.held == 0 {
		delete(b.holders, r)
	}

	if unused := b.borrowed - max(b.used-b.limit, 0); unused > 0 {
		b.borrowed -= unused
		b.process.Repay(memory.Services, int64(unused))
	}
	return true
}

// makeRoom tells whether all requests may use so many bytes, and one network so many. It borrows what is lacking; mu is held.
func (b *budget) makeRoom(used, ofNetwork int) bool {
	if used <= b.limit && ofNetwork <= b.limit/2 {
		return true
	}
	limit := b.limit + int(min(int64(b.borrowed)+b.process.Lendable(), int64(b.mayBorrow)))
	if used > limit || ofNetwork > limit/2 {
		return false
	}

	lacking := max(used-b.limit-b.borrowed, 0)
	if lacking > 0 && !b.process.Borrow(memory.Services, int64(lacking)) {
		return false
	}
	b.borrowed += lacking
	return true
}

// abortSlowest aborts the slowest of some requests, and returns false if none of them is too slow.
func (b *budget) abortSlowest(among func(*reservation) bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	var slowest *httpd.Pace
	var longest time.Duration
	for r := range b.holders {
		if overdue := r.pace.Overdue(); overdue > longest && among(r) {
			slowest, longest = r.pace, overdue
		}
	}

	if slowest != nil {
		slowest.Abort()
	}
	return slowest != nil
}

// reservation is the part of a budget that one request holds. It grows in steps, to take the lock seldom.
type reservation struct {
	budget  *budget
	network netip.Prefix
	pace    *httpd.Pace
	// used belongs to the request. held changes under the budget's mutex.
	used, held int
	// decodes is set while the request has a token of the collector's decoding, or a loan instead.
	decodes atomic.Bool
}

func (r *reservation) grow(n int) error {
	r.used += n
	if r.used <= r.held {
		return nil
	}
	wanted := r.used + reservationStep
	if wanted > r.budget.largest {
		return httpd.Errorf(http.StatusRequestEntityTooLarge, "The request results in more than %d bytes; send smaller batches", r.budget.largest)
	}
	if !r.budget.add(r, wanted-r.held) && !r.takeFromSlow(wanted-r.held) {
		return errUnavailable
	}
	return nil
}

// takeFromSlow aborts slow requests until there is room for n more bytes.
func (r *reservation) takeFromSlow(n int) bool {
	b := r.budget
	// The requests of other networks are of no use to a network that has its half. The budget's mutex is held for this test.
	helps := func(other *reservation) bool {
		return other.network == r.network || b.byNetwork[r.network]+n <= b.limit/2
	}
	if !b.abortSlowest(helps) {
		return false
	}

	defer b.process.BeginWait(memory.Services)()
	for range handOverWait / handOverStep {
		time.Sleep(handOverStep)
		if b.add(r, n) {
			return true
		}
		b.abortSlowest(helps)
	}
	return false
}

// reuse makes n bytes available to the next calls of grow. They stay reserved.
func (r *reservation) reuse(n int) { r.used -= n }

func (r *reservation) release() { r.budget.add(r, -r.held) }

// awaitDecoding takes a token of decoding, or else borrows the memory that decodedBytes returns. A request with several chunks keeps
// either while the brokers store a chunk, so it has to give way if its topic is unavailable.
func (c *collector) awaitDecoding(r *request, decodedBytes func() int64) (release func(), err error) {
	giveBack, err := c.awaitTokenOrLoan(r, decodedBytes)
	if err != nil {
		return nil, err
	}

	r.memory.decodes.Store(true)
	return func() {
		r.memory.decodes.Store(false)
		giveBack()
	}, nil
}

func (c *collector) awaitTokenOrLoan(r *request, decodedBytes func() int64) (giveBack func(), err error) {
	returnToken := func() { <-c.decoding }
	select {
	case c.decoding <- struct{}{}:
		return returnToken, nil
	default:
	}

	process, loan := c.memory.process, decodedBytes()
	repay := func() { process.Repay(memory.Services, loan) }
	if process.Borrow(memory.Services, loan) {
		return repay, nil
	}

	defer process.BeginWait(memory.Services)()
	for {
		select {
		case c.decoding <- struct{}{}:
			return returnToken, nil
		case <-time.After(decodingRetry):
			if process.Borrow(memory.Services, loan) {
				return repay, nil
			}
			c.memory.abortSlowest(func(other *reservation) bool { return other.decodes.Load() })
		case <-r.Context().Done():
			return nil, errUnavailable
		}
	}
}
