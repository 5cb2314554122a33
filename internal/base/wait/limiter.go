// SPDX-License-Identifier: Apache-2.0

package wait

import (
	"context"
	"math"
	"sync"
	"time"
)

const (
	// limiterCredit is how much unused time a Limiter lets its callers make up for.
	limiterCredit = 250 * time.Millisecond
	// shortestDelay is about what a timer can keep. Shorter delays add up until they reach it.
	shortestDelay = time.Millisecond
	// longestDelay bounds each sleep, so that a changed rate takes effect soon.
	longestDelay = time.Second
)

// Limiter keeps the bytes of any number of goroutines within a rate, which may change at any time.
// A rate is in bytes a second. A rate of at most 0, or of at least math.MaxInt64, is no limit.
// The zero value is ready for use.
//
// Sleeping for the cost of each step would stay far below the rate. For example, 150 bytes cost
// 36 µs at 4 MiB/s, but a sleep takes about 1 ms, and the work between two sleeps takes time too.
// So a Limiter compares two totals instead, and all time that passes raises the permitted total.
//
// x/time/rate is not used, because it refuses a step that is larger than its burst, and a new rate does not shorten a wait that has begun.
type Limiter struct {
	mu        sync.Mutex // a leaf
	counted   float64    // the bytes of all calls
	permitted float64    // the bytes that the rate has permitted until the time at
	at        time.Time  // zero until the first call with a limit
}

// Spend counts n bytes, and returns how long to wait before asking again with n = 0. The next
// bytes may pass once the result is 0.
func (l *Limiter) Spend(n int64, rate float64, now time.Time) time.Duration {
	counted, permitted := l.count(n, rate, now)
	return delayFor(counted-permitted, rate)
}

// Wait counts n bytes, and waits until the rate permits them and all earlier bytes.
func (l *Limiter) Wait(ctx context.Context, n int64, rate func() float64) error {
	return l.wait(ctx, n, 0, rate)
}

// WaitTurn counts n bytes, and waits only until the rate permits all earlier bytes.
func (l *Limiter) WaitTurn(ctx context.Context, n int64, rate func() float64) error {
	return l.wait(ctx, n, n, rate)
}

// wait does not wait for the last advance of its n bytes, nor for the bytes of later calls.
func (l *Limiter) wait(ctx context.Context, n, advance int64, rate func() float64) error {
	current := rate()
	counted, permitted := l.count(n, current, time.Now())
	for {
		delay := delayFor(counted-float64(advance)-permitted, current)
		if delay == 0 {
			return ctx.Err()
		}
		if err := Sleep(ctx, delay); err != nil {
			return err
		}

		current = rate()
		_, permitted = l.count(0, current, time.Now())
	}
}

// count adds n bytes and the time since the last call, and returns the totals.
func (l *Limiter) count(n int64, rate float64, now time.Time) (counted, permitted float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if rate <= 0 || rate >= math.MaxInt64 {
		l.permitted, l.at = l.counted, time.Time{}
		return l.counted, l.permitted
	}

	if l.at.IsZero() {
		l.at = now
	}
	elapsed := max(now.Sub(l.at), 0) // Another goroutine may have come first with a later time.
	l.at = l.at.Add(elapsed)
	l.permitted = min(l.permitted+rate*elapsed.Seconds(), l.counted+rate*limiterCredit.Seconds())
	l.counted += float64(n)
	return l.counted, l.permitted
}

func delayFor(excess, rate float64) time.Duration {
	if excess <= 0 || excess < rate*shortestDelay.Seconds() {
		return 0
	}
	return time.Duration(math.Round(min(excess/rate, longestDelay.Seconds()) * float64(time.Second)))
}
