// SPDX-License-Identifier: Apache-2.0

// Package wait has the ways in which goroutines wait: sleeping that a context ends, exponential backoff, waking a loop,
// a bounded number of calls at a time, and a limit of bytes a second.
package wait

import (
	"context"
	"time"
)

// Sleep waits until d has passed or ctx has ended, and returns the error of ctx.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// Backoff is a delay that doubles with each failure, from First up to Longest.
type Backoff struct{ First, Longest time.Duration }

// Delay returns the delay after a number of consecutive failures, counted from 1.
func (b Backoff) Delay(failures int) time.Duration {
	doublings := max(failures-1, 0)
	// Longest is shifted instead of First, which could overflow.
	if b.First > b.Longest>>doublings {
		return b.Longest
	}
	return b.First << doublings
}

// Jitter spreads d by up to 20 % in both directions, as Kafka's clients do, so that those who failed
// together do not try again together. random is between 0 and 1.
func Jitter(d time.Duration, random float64) time.Duration {
	return time.Duration(float64(d) * (0.8 + 0.4*random))
}

// Retry calls try until it returns nil or an error that is not retriable, or until ctx ends.
// It returns the last error of try, which says more about the cause than the error of ctx.
func Retry(ctx context.Context, b Backoff, retriable func(error) bool, try func() error) error {
	for failures := 1; ; failures++ {
		err := try()
		if err == nil || !retriable(err) {
			return err
		}
		if Sleep(ctx, b.Delay(failures)) != nil {
			return err
		}
	}
}
