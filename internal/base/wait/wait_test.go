// SPDX-License-Identifier: Apache-2.0

package wait

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		start := time.Now()
		if err := Sleep(ctx, time.Second); err != nil || time.Since(start) != time.Second {
			t.Errorf("short sleep = %v after %v, want nil after 1s", err, time.Since(start))
		}
		if err := Sleep(ctx, time.Hour); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != 3*time.Second {
			t.Errorf("long sleep = %v after %v, want the deadline after 3s", err, time.Since(start))
		}
	})
}

func TestDelayDoublesUpToTheLongest(t *testing.T) {
	b := Backoff{First: 100, Longest: 750}
	for failures, want := range map[int]time.Duration{0: 100, 1: 100, 2: 200, 3: 400, 4: 750, 64: 750, math.MaxInt: 750} {
		if got := b.Delay(failures); got != want {
			t.Errorf("delay after %d failures = %d, want %d", failures, got, want)
		}
	}
}

func TestJitter(t *testing.T) {
	for random, want := range map[float64]time.Duration{0: 800, 0.5: 1000, 1: 1200} {
		if got := Jitter(1000, random); got != want {
			t.Errorf("jitter with %v = %d, want %d", random, got, want)
		}
	}
}

func TestRetry(t *testing.T) {
	busy, refused := errors.New("busy"), errors.New("refused")
	for _, c := range []struct {
		name    string
		answers []error
		want    error
		took    time.Duration
	}{
		{"success after two failures", []error{busy, busy, nil}, nil, 3 * time.Second},
		{"an error that is not retriable", []error{busy, refused}, refused, time.Second},
		{"the context ends", []error{busy, busy, busy, busy}, busy, 10 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			start := time.Now()
			calls := 0
			isBusy := func(err error) bool { return errors.Is(err, busy) }
			err := Retry(ctx, Backoff{First: time.Second, Longest: time.Minute}, isBusy, func() error {
				calls++
				return c.answers[calls-1]
			})
			if !errors.Is(err, c.want) || time.Since(start) != c.took {
				t.Errorf("%s: %v after %v, want %v after %v", c.name, err, time.Since(start), c.want, c.took)
			}
		})
	}
}
