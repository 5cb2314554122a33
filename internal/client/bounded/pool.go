// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"sync"

	"gregor/internal/base/memory"
)

const (
	// floorBytes of each response are always decompressed, so that consumers that stall cannot stop the others.
	// A client's connections take about as much.
	floorBytes = 128 << 10
	// usualAllowance is what one response of a consumer may take, unless the share is very small or very large.
	usualAllowance = 16 << 20
)

// A pool counts the decompressed records that the consumers of a process hold.
//
// They hold them for as long as an HTTP client or a connector's target is slow. Budget.Reserve would queue all other work
// behind such a consumer, so the pool grants what it can and never waits.
type pool struct {
	budget *memory.Budget

	mu   sync.Mutex // It is a leaf, and guards held.
	held int64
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

func (p *pool) release(n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held -= n
}

// exchange takes back what a batch has, and grants it up to n. Its response has used some bytes before.
func (p *pool) exchange(has, n, used int64) (given int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	others := p.held - has
	given = min(n, roomFor(p.budget.Share(memory.Decompression), others, used))
	p.held = others + given
	return given
}

// room returns what a response may take for the batches after its first.
func (p *pool) room() int64 {
	share := p.budget.Share(memory.Decompression)
	return max(floorBytes, min(allowanceOf(share), share-p.bytes()))
}

func allowanceOf(share int64) int64 { return max(min(share/4, usualAllowance), share/64) }

// roomFor returns what the next batch of a response may take, while consumers hold some bytes and the response has used some.
//
//  1. A first batch may have any size while the share is not exceeded. So at most one batch is larger than the share.
//  2. Beyond that, first batches may fill three times the share.
//  3. Further batches stay within the share, and within the allowance of a response.
//  4. The first floorBytes of a response are never refused.
func roomFor(share, held, used int64) int64 {
	const anySize = 1 << 62
	switch {
	case used == 0 && held <= share:
		return anySize
	case used == 0:
		return max(3*share-held, floorBytes)
	}
	return max(min(allowanceOf(share)-used, share-held), floorBytes-used, 0)
}
