// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"runtime"
	"sync"
	"sync/atomic"

	"gregor/internal/base/memory"
)

// largeBodyBytes is what a body of more than maxPooled bytes may take: a decoder's window, or the body and its rebuilt batch.
const largeBodyBytes = 2 * rebuildMax

// A goroutine holds a slot while it has a decompressed body, so the memory for that depends on the memory limit and the number of
// processors, and not on the number of clients. The pooled zstd decoders suffice for slots.
//
// They are not reservations of the budget, because a connector may hold one of those while it waits for this broker.
var (
	slots      = make(slotSet, 2*runtime.GOMAXPROCS(0))
	largeSlots = make(slotSet, runtime.GOMAXPROCS(0))
	// The check slots are for CheckRecords alone. A follower waits for that check when it repairs or truncates its log, and must
	// not wait behind the batches of producers.
	checkSlots      = make(slotSet, runtime.GOMAXPROCS(0))
	largeCheckSlots = make(slotSet, 1)
	nextSlot        atomic.Uint32
)

// A slot is a mutex because a channel or a condition variable cannot be shared by testing/synctest bubbles.
type slot struct {
	mu     sync.Mutex
	bytes  atomic.Int64   // It is the most that its holder takes, or 0 while it is free.
	lender *memory.Budget // It is set while bytes is a loan.
}

type slotSet []slot

// usable returns the slots of size bytes that fit into half of a share. There is always one.
func (s slotSet) usable(share, size int64) slotSet {
	return s[:max(1, min(int64(len(s)), share/2/size))]
}

// take waits for a slot for size bytes.
func (s slotSet) take(size int64) *slot {
	taken := s.lock(memory.Process(), size)
	taken.bytes.Store(size)
	return taken
}

// lock prefers a slot of the share, and then one whose memory can be borrowed.
func (s slotSet) lock(budget *memory.Budget, size int64) *slot {
	own := s.usable(budget.Share(memory.Decompression), size)
	if taken := own.tryLock(); taken != nil {
		return taken
	}

	// If all slots are taken, the caller waits for a processor rather than for memory.
	if further := s[len(own):].tryLock(); further != nil {
		if budget.Borrow(memory.Decompression, size) {
			further.lender = budget
			return further
		}
		further.mu.Unlock()
		defer budget.BeginWait(memory.Decompression)()
	}

	next := &own[nextSlot.Add(1)%uint32(len(own))]
	next.mu.Lock()
	return next
}

func (s slotSet) tryLock() *slot {
	for i := range s {
		if s[i].mu.TryLock() {
			return &s[i]
		}
	}
	return nil
}

func (s *slot) release() {
	if s.lender != nil {
		s.lender.Repay(memory.Decompression, s.bytes.Load())
		s.lender = nil
	}
	s.bytes.Store(0)
	s.mu.Unlock()
}

// DecompressionBytes returns the most memory that the bodies take which this process is checking now.
func DecompressionBytes() (n int64) {
	for _, set := range []slotSet{slots, largeSlots, checkSlots, largeCheckSlots} {
		for i := range set {
			n += set[i].bytes.Load()
		}
	}
	return n
}
