// SPDX-License-Identifier: Apache-2.0

package renewal

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
)

func TestDueAfter(t *testing.T) {
	t.Parallel()
	s := config.Renewal{Factor: 0.5, Jitter: 0.5, MinPeriod: 60, Buffer: 300}
	for lifetime, want := range map[time.Duration]time.Duration{0: 0, 100: 75, 360: 60, 1000: 700, 4000: 3000} {
		if got := dueAfter(s, lifetime, 0.5); got != want {
			t.Errorf("lifetime %d: %d, want %d", lifetime, got, want)
		}
	}
}

func TestCache(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var issued atomic.Int32
		var down atomic.Bool
		c := Cache[int32]{Schedule: config.Renewal{Factor: 0.8}, Fetch: func() (int32, time.Time, error) {
			time.Sleep(100 * time.Millisecond)
			if down.Load() {
				time.Sleep(10 * time.Second)
				return 0, time.Time{}, errors.New("down")
			}
			return issued.Add(1), time.Now().Add(100 * time.Minute), nil
		}}
		after := func(d time.Duration, want int32) {
			t.Helper()
			time.Sleep(d)
			began := time.Now()
			if got, err := c.Get(t.Context()); got != want || (err != nil) != (want == 0) ||
				(want != 0 && time.Since(began) > maxFetchWait) {
				t.Fatalf("%d, %v after %v; want %d", got, err, time.Since(began), want)
			}
		}
		short, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := c.Get(short); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		after(0, 1) // from the same fetch
		after(79*time.Minute, 1)
		after(2*time.Minute, 2)
		c.Invalidate()
		after(0, 2)
		after(minInterval, 3)
		down.Store(true)
		after(90*time.Minute, 3)
		after(11*time.Minute, 0)
		down.Store(false)
		after(minInterval, 4)
	})
}
