// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"sync/atomic"

	"gregor/internal/base/memory"
)

// budget counts a task's memory. The connector and the runtime may each go ahead while they hold nothing,
// so neither can starve the other.
type budget struct {
	limit    int64
	reserved atomic.Int64 // the connector's buffers
	inFlight atomic.Int64 // records that Kafka has yet to acknowledge
	freed    chan struct{}
	// shared is set if the limit is the default. The task then also gives way when all tasks together have used up their share.
	shared bool
}

func (b *budget) used() int64 { return b.reserved.Load() + b.inFlight.Load() }

func (b *budget) reserve(n int64) bool {
	for {
		held := b.reserved.Load()
		if held > 0 && (held+b.inFlight.Load()+n > b.limit || b.crowded(held+n)) {
			return false
		}
		if b.reserved.CompareAndSwap(held, held+n) {
			return true
		}
	}
}

func (b *budget) release(account *atomic.Int64, n int64) {
	account.Add(-n)
	select {
	case b.freed <- struct{}{}:
	default:
	}
}

// awaitRoom waits until less than window is in flight and the budget has room. It returns false if ctx ends.
func (b *budget) awaitRoom(ctx context.Context, window int64) bool {
	for ctx.Err() == nil {
		n := b.inFlight.Load()
		hasOwnRoom := n < window && b.used() < b.limit
		if n == 0 || (hasOwnRoom && !b.crowded(b.used())) {
			return true
		}

		endWait := func() {}
		if hasOwnRoom { // Only the memory that other tasks hold keeps this task waiting.
			endWait = memory.Process().BeginWait(memory.Services)
		}
		select {
		case <-b.freed:
		case <-ctx.Done():
		}
		endWait()
	}
	return false
}
