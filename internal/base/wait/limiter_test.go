// SPDX-License-Identifier: Apache-2.0

package wait

import (
	"context"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestALimiterReachesItsRateDespiteLateTimersAndSlowWork(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	for range 20 {
		rate, step := float64(int64(1)<<(16+random.IntN(7))), int64(128)<<random.IntN(6)
		lateness := time.Duration(1+random.IntN(50)) * time.Millisecond
		work := time.Duration(float64(step) / rate / 2 * float64(time.Second))

		var l Limiter
		began := time.Unix(1000, 0)
		now := began
		for range int64(10*rate) / step {
			for delay := l.Spend(step, rate, now); delay > 0; delay = l.Spend(0, rate, now) {
				now = now.Add(delay + lateness)
			}
			now = now.Add(work)
		}
		if took := now.Sub(began); took < 10*time.Second-shortestDelay || took > 10*time.Second+limiterCredit {
			t.Errorf("steps of %d bytes at %v bytes/s, with timers %v late: got %v, want 10s", step, rate, lateness, took)
		}
	}
}

func TestAnIdleLimiterSavesUpOnlyItsCredit(t *testing.T) {
	t.Parallel()
	var l Limiter
	now := time.Unix(1000, 0)
	l.Spend(0, 1000, now)
	assert.Equal(t, "the delay of 1000 bytes after an hour", l.Spend(1000, 1000, now.Add(time.Hour)), time.Second-limiterCredit)
}

func TestAChangedRateEndsAWait(t *testing.T) {
	t.Parallel()
	for _, changed := range []int64{1 << 40, 0, -1, math.MaxInt64} {
		synctest.Test(t, func(t *testing.T) {
			var l Limiter
			var rate atomic.Int64
			rate.Store(1)
			time.AfterFunc(2500*time.Millisecond, func() { rate.Store(changed) })

			began := time.Now()
			assert.NoError(t, l.Wait(t.Context(), 1<<30, func() float64 { return float64(rate.Load()) }))
			assert.Equal(t, "the wait", time.Since(began), 3*time.Second)
		})
	}
}

func TestLaterBytesDoNotProlongAWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var l Limiter
		time.AfterFunc(time.Millisecond, func() { l.Spend(1000, 100, time.Now()) })

		began := time.Now()
		assert.NoError(t, l.Wait(t.Context(), 250, func() float64 { return 100 }))
		assert.Equal(t, "the wait", time.Since(began), 2500*time.Millisecond)
	})
}

// The delay of such a rate does not fit into a time.Duration.
func TestATinyRateIsStillALimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var l Limiter
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		assert.Equal(t, "the result", l.Wait(ctx, 1<<20, func() float64 { return 1e-9 }), context.DeadlineExceeded)
	})
}
