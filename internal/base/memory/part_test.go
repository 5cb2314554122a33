// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// budgetUsing returns a budget of 256 MiB, whose threshold is 160 MiB, and the variable that says what its process uses.
func budgetUsing(bytes int64) (*Budget, *atomic.Int64) {
	inUse := new(atomic.Int64)
	inUse.Store(bytes)
	return NewWithUsage(256*mib, inUse.Load), inUse
}

func TestLoansTakeHalfOfWhatIsNeitherUsedNorReserved(t *testing.T) {
	t.Parallel()
	b, _ := budgetUsing(30 * mib)
	assert.Equal(t, "lendable", b.Lendable(), 65*mib)
	release := assert.Must(b.Reserve(t.Context(), Copies, 10*mib))
	assert.Equal(t, "lendable beside a reservation", b.Lendable(), 60*mib)

	assert.Equal(t, "a loan of one byte too many", b.Borrow(Requests, 60*mib+1), false)
	assert.Equal(t, "a loan of 40 MiB", b.Borrow(Requests, 40*mib), true)
	repay, ok := b.TryReserve(Copies, 20*mib)
	assert.Equal(t, "a reservation beyond its share", ok, true)
	assert.Equal(t, "borrowed, held, lendable", []int64{b.Borrowed(Copies), b.Held()[Copies], b.Lendable()}, []int64{20 * mib, 30 * mib, 0})

	repay()
	release()
	b.Repay(Requests, 40*mib)
	assert.Equal(t, "lendable at the end", b.Lendable(), 65*mib)
}

func TestWaitIsVisibleAndEndsWhenTheProcessShrinks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, inUse := budgetUsing(160 * mib)
		p := b.NewPart(Requests, mib)
		assert.Must(p.Reserve(t.Context(), mib))
		go func() { assert.Must(p.Reserve(t.Context(), mib)) }()
		time.Sleep(time.Minute)
		assert.Equal(t, "waits in a full process", b.Waits(Requests), Waits{Jobs: 1, Total: 1, Lasted: time.Minute})
		_, ok := b.NewPart(Requests, mib).TryReserve(mib)
		assert.Equal(t, "another part has its own bytes", ok, true)

		inUse.Store(30 * mib)
		time.Sleep(2 * lastLoanRetry)
		assert.Equal(t, "waits afterwards", b.Waits(Requests), Waits{Total: 1})
	})
}

func TestResizeNeverWaits(t *testing.T) {
	t.Parallel()
	b, _ := budgetUsing(160 * mib)
	p := b.NewPart(Requests, 100)
	first, second := assert.Must(p.Reserve(t.Context(), 40)), assert.Must(p.Reserve(t.Context(), 40))
	assert.Equal(t, "growth within the part", first.TryResize(60), true)
	assert.Equal(t, "growth beyond the part", second.TryResize(41), false)

	second.Resize(500)
	assert.Equal(t, "held when overdrawn", b.Held()[Requests], 560)
	second.Release()
	assert.Equal(t, "growth of the only holder", first.TryResize(500), true)
	first.Release()
	assert.Equal(t, "held at the end", b.Held()[Requests], 0)
}

func TestRandomWorkEndsAndReturnsEverything(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	synctest.Test(t, func(t *testing.T) {
		b, _ := budgetUsing(160*mib - random.Int64N(8*mib))
		lendable := b.Lendable()
		p := b.NewPart(Requests, 1+random.Int64N(2*mib))
		var jobs sync.WaitGroup
		for range 200 {
			first, second := random.Int64N(3*mib), random.Int64N(3*mib)
			patience := time.Duration(random.Int64N(int64(time.Minute)))
			jobs.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				r, err := p.Reserve(ctx, first)
				if err == nil && r.TryResize(second) {
					time.Sleep(time.Second)
				}
				r.Release()
			})
		}

		jobs.Wait()
		assert.Equal(t, "held, waiting, lendable", []int64{b.Held()[Requests], b.Waiting(Requests), b.Lendable()}, []int64{0, 0, lendable})
	})
}
