// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"sync"
	"time"

	"gregor/internal/base/wait"
)

// throttle limits copied bytes to a rate, which may change at any time.
type throttle struct {
	mu   sync.Mutex // a leaf
	debt float64    // bytes copied in excess of the rate, as of the time at
	at   time.Time
}

// wait counts n bytes, and waits until the rate permits all that were counted.
func (t *throttle) wait(ctx context.Context, n int, rate func() int64) error {
	for {
		r := int64(0)
		if rate != nil {
			r = rate()
		}
		t.mu.Lock()
		now := time.Now()
		t.debt = max(t.debt-float64(max(r, 0))*now.Sub(t.at).Seconds(), 0)
		t.at = now
		t.debt += float64(n)
		n = 0
		if r <= 0 {
			t.debt = 0
		}
		debt := t.debt
		t.mu.Unlock()
		if debt == 0 {
			return ctx.Err()
		}
		delay := min(time.Duration(debt/float64(r)*float64(time.Second)), time.Second)
		if err := wait.Sleep(ctx, max(delay, time.Microsecond)); err != nil {
			return err
		}
	}
}
