// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"sync"

	"gregor/internal/base/memory"
)

const (
	// floorBytes of each response are always decompressed, and a poll may always return that much.
	// A client's connections take about as much.
	floorBytes = 128 << 10
	// usualAllowance is what one response of a consumer may take, unless the share is very small or very large.
	usualAllowance = 16 << 20
	// sharesWithoutLoan is how many times the pool may fill the share of decompression before it has to borrow.
	sharesWithoutLoan = 3
)

// A pool counts the records that the consumers of a process hold.
//
// Consumers hold records for as long as an HTTP client or a connector's target is slow. Budget.Reserve would queue all other work
// behind such a consumer, so the pool grants what it can and never waits.
type pool struct {
	budget *memory.Budget

	mu sync.Mutex // It guards what follows. The budget's loans are called under it.
	// held is all that consumers hold. pinned is the part that callers have polled from a Reader, which cannot be taken back.
	held, pinned int64
	// borrowed is the loan that covers the part of held beyond the pool's own memory.
	borrowed int64
}

// pools has the pool of each budget. A process has one budget, except in tests.
var pools sync.Map

func poolOf(b *memory.Budget) *pool {
	found, loaded := pools.LoadOrStore(b, &pool{budget: b})
	p := found.(*pool)
	if !loaded {
		b.Count(memory.Decompression, p.bytes)
	}
	return p
}

func (p *pool) bytes() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.held
}

// level returns the figures from which the pool decides.
func (p *pool) level() level {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.levelLocked()
}

func (p *pool) levelLocked() level {
	share := p.budget.Share(memory.Decompression)
	return level{share: share, capacity: sharesWithoutLoan*share + p.borrowed + p.budget.Lendable(), held: p.held, pinned: p.pinned}
}

// add counts bytes that are allocated already, and so cannot be refused. A negative n releases bytes.
func (p *pool) add(n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held += n
	p.repay()
}

// pin changes the part of held that cannot be taken back.
func (p *pool) pin(n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pinned += n
}

// exchange takes back what a batch has, and grants it up to n. Its response has used some bytes before.
func (p *pool) exchange(has, n, used int64) (given int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held -= has
	p.repay()

	given = min(n, p.levelLocked().roomForBatch(used))
	p.held += given
	// If the loan is refused, the bytes are those that roomForBatch grants regardless of the capacity.
	if lacking := p.beyondOwn() - p.borrowed; lacking > 0 && p.budget.Borrow(memory.Decompression, lacking) {
		p.borrowed += lacking
	}
	return given
}

// beyondOwn returns how much of held needs a loan; mu is held.
func (p *pool) beyondOwn() int64 {
	return max(p.held-sharesWithoutLoan*p.budget.Share(memory.Decompression), 0)
}

// repay returns the part of the loan that is no longer needed; mu is held.
func (p *pool) repay() {
	if unused := p.borrowed - p.beyondOwn(); unused > 0 {
		p.borrowed -= unused
		p.budget.Repay(memory.Decompression, unused)
	}
}

// A level is the state of a pool at one time. Its methods are the pool's rules, and are pure.
type level struct {
	share int64
	// capacity is the pool's own memory, plus what it has borrowed and could borrow.
	capacity     int64
	held, pinned int64
}

// roomForBatch returns what the next batch of a response may take, when the response has used some bytes.
//
//  1. A first batch may have any size while the share is not exceeded. So at most one batch is larger than the capacity.
//  2. Beyond the share, first batches may fill the capacity. Its last eighth is for small batches, so that consumers with a backlog
//     of large batches leave room for a consumer that keeps up.
//  3. Further batches only save fetches, so they leave a third of the capacity to first batches.
//  4. The first floorBytes of a response are never refused.
func (l level) roomForBatch(used int64) int64 {
	const anySize = 1 << 62
	switch {
	case used == 0 && l.held <= l.share:
		return anySize
	case used == 0:
		free := l.capacity - l.held
		return max(free-l.capacity/8, min(free, l.capacity/32), floorBytes)
	}
	return max(min(l.allowance()-used, l.spare()), floorBytes-used, 0)
}

// roomForResponse returns what a response may take if it has several batches.
func (l level) roomForResponse() int64 { return max(floorBytes, min(l.allowance(), l.spare())) }

func (l level) allowance() int64 { return max(min(l.share/4, usualAllowance), l.share/64) }

// spare returns the room for batches that are not the first of their response.
func (l level) spare() int64 { return l.capacity - l.capacity/3 - l.held }

// portion returns how much memory one poll may pin. Each poll gets a quarter of what is left of half the capacity. So callers that
// never poll again leave the other half to the rest, apart from floorBytes for each such caller. They never pin a loan or the last
// third of the pool's own memory, because the capacity shrinks when the process fills.
func (l level) portion() int64 {
	most := min(l.capacity/2, (sharesWithoutLoan-1)*l.share)
	return max((most-l.pinned)/4, floorBytes)
}

// crowded tells whether a Reader whose caller has stalled should give up the records that it has not handed out. Fetching them
// again costs processor time, so it does not while there is much room.
func (l level) crowded() bool { return l.held > l.capacity/2 }

// overfull tells whether every Reader should give them up at once.
func (l level) overfull() bool { return l.held > l.capacity }
