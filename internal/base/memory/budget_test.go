// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"gregor/internal/testing/assert"
)

const mib = 1 << 20

func TestSharesLeaveRoomForState(t *testing.T) {
	t.Parallel()
	var inProcess int64
	for _, use := range Uses() {
		if use != Java {
			inProcess += use.ShareOf(100)
		}
	}
	assert.Equal(t, "percent of all shares but Java's", inProcess, 55)
	assert.Equal(t, "share of stored state", Partitions.ShareOf(1<<30), 0)
}

func TestReservationsAreGrantedInTheOrderOfArrival(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := New(1000) // Copies get 50 bytes.
		first := assert.Must(b.Reserve(t.Context(), Copies, 30))
		granted := make(chan int64, 2)
		for _, n := range []int64{500, 10} {
			go func() {
				release := assert.Must(b.Reserve(t.Context(), Copies, n))
				granted <- b.Held()[Copies]
				release()
			}()
			synctest.Wait()
		}
		assert.Equal(t, "waiting", b.Waiting(Copies), 2)
		_, ok := b.TryReserve(Copies, 1)
		assert.Equal(t, "TryReserve while others wait", ok, false)

		first()
		first()
		assert.Equal(t, "held while the work runs that exceeds the share", <-granted, 500)
		assert.Equal(t, "held by the last", <-granted, 10)
		synctest.Wait()
		assert.Equal(t, "held at the end", b.Held()[Copies], 0)
	})
}

func TestCancelledReservationHoldsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := New(1000)
		defer assert.Must(b.Reserve(t.Context(), Copies, 50))()
		ctx, cancel := context.WithTimeout(t.Context(), 1)
		defer cancel()
		if _, err := b.Reserve(ctx, Copies, 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Reserve in a full share: %v, want the end of its context", err)
		}
		assert.Equal(t, "held and waiting", []int64{b.Held()[Copies], b.Waiting(Copies)}, []int64{50, 0})
	})
}

func TestBubblesShareABudget(t *testing.T) {
	t.Parallel()
	b := New(1 << 40)
	for range 2 {
		synctest.Test(t, func(t *testing.T) {
			assert.Must(b.Reserve(t.Context(), Tier, mib))
			assert.NoError(t, b.Admit(Groups, 1))
		})
	}
	assert.Equal(t, "held by both", b.Held()[Tier], 2*mib)
}

func TestSetLimitKeepsWhatIsHeld(t *testing.T) {
	t.Parallel()
	b := newBudget(1000, FromMachine)
	release := assert.Must(b.Reserve(t.Context(), Tier, 50))
	stop := b.Count(Tier, func() int64 { return 7 })
	b.Count(Tier, func() int64 { return 1 })

	b.SetLimit(2000)
	assert.Equal(t, "source", b.Source(), FromSetting)
	assert.Equal(t, "share and held", []int64{b.Share(Tier), b.Held()[Tier]}, []int64{100, 58})

	release()
	stop()
	assert.Equal(t, "held by the remaining counter", b.Held()[Tier], 1)
}
