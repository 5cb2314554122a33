// SPDX-License-Identifier: Apache-2.0

package record

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/wait"
)

const (
	maxPerPrincipal = 2
	maxPerNode      = 8
)

// Budget limits the searches of a node: how many run, and how fast they read together.
type Budget struct {
	BytesPerSecond int // 0: no limit
	// Pressure returns for how long programs have waited for a processor so far, as CPUPressure does. While that
	// grows quickly the rate is lowered, so that the broker's clients come first. It may be nil.
	Pressure func() time.Duration

	mu      sync.Mutex // guards the rest
	running []string   // the principal of each search
	paidAt  time.Time  // when all that was read is within the rate
	backOff backOff
}

// Admit reserves a place for a search. It waits up to timeout for one, since a page starts a search just
// after it has aborted another. The principal is "" where callers cannot be told apart.
func (b *Budget) Admit(ctx context.Context, principal string, timeout time.Duration) (release func(), err error) {
	for deadline := time.Now().Add(timeout); ; {
		if err = b.enter(principal); err == nil {
			return func() { b.leave(principal) }, nil
		}
		if !time.Now().Before(deadline) || wait.Sleep(ctx, 20*time.Millisecond) != nil {
			return nil, err
		}
	}
}

func (b *Budget) enter(principal string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	own := 0
	for _, p := range b.running {
		if p == principal {
			own++
		}
	}
	switch {
	case principal != "" && own >= maxPerPrincipal:
		return fmt.Errorf("you are running %d searches already", own)
	case len(b.running) >= maxPerNode:
		return fmt.Errorf("this server is running %d searches already", maxPerNode)
	}
	b.running = append(b.running, principal)
	return nil
}

func (b *Budget) leave(principal string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.running, principal)
	b.running = slices.Delete(b.running, i, i+1)
}

// Spend waits until bytes that were read are within the rate. A nil budget has no limit.
func (b *Budget) Spend(ctx context.Context, bytes int) error {
	if b == nil || b.BytesPerSecond <= 0 || bytes <= 0 {
		return ctx.Err()
	}
	const burst = 50 * time.Millisecond
	b.mu.Lock()
	if now := time.Now(); b.Pressure != nil && now.Sub(b.backOff.at) >= pressurePeriod {
		b.backOff = b.backOff.next(now, b.Pressure())
	}
	cost := time.Duration(bytes) * time.Second / time.Duration(b.BytesPerSecond) << b.backOff.halvings
	debt := max(time.Until(b.paidAt), -burst) + cost
	b.paidAt = time.Now().Add(debt)
	b.mu.Unlock()
	return wait.Sleep(ctx, debt)
}
