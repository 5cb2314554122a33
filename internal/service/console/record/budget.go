// SPDX-License-Identifier: Apache-2.0

package record

import (
	"cmp"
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
	// longestSilence is for how long a client may read nothing before another search can take its place.
	longestSilence = 3 * time.Second
)

// Budget limits the searches of a node: how many run, and how fast they read together.
type Budget struct {
	BytesPerSecond int // 0: no limit
	// Pressure returns for how long programs have waited for a processor so far, as CPUPressure does. While that
	// grows quickly the rate is lowered, so that the broker's clients come first. It may be nil.
	Pressure func() time.Duration

	mu      sync.Mutex // guards the rest
	running []*place
	paidAt  time.Time // when all that was read is within the rate
	backOff backOff
}

// A Receiver is the client that gets the results of a search.
type Receiver interface {
	// Silence returns for how long the search has waited for the client to read.
	Silence() time.Duration
	// Abort ends that wait with an error.
	Abort()
}

// A place is that of one running search.
type place struct {
	principal string
	receiver  Receiver
}

// Admit reserves a place for a search. It waits up to timeout for one, since a page starts a search just
// after it has aborted another. Meanwhile it ends a search whose client has stopped reading.
// The principal is "" where callers cannot be told apart.
func (b *Budget) Admit(ctx context.Context, principal string, r Receiver, timeout time.Duration) (release func(), err error) {
	p := &place{principal, r}
	for deadline := time.Now().Add(timeout); ; {
		if err = b.enter(p); err == nil {
			return func() { b.leave(p) }, nil
		}
		if !time.Now().Before(deadline) || wait.Sleep(ctx, 20*time.Millisecond) != nil {
			return nil, err
		}
	}
}

func (b *Budget) enter(p *place) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	own := slices.DeleteFunc(slices.Clone(b.running), func(other *place) bool { return other.principal != p.principal })
	switch {
	case p.principal != "" && len(own) >= maxPerPrincipal:
		abortMostSilent(own)
		return fmt.Errorf("you are running %d searches already", len(own))
	case len(b.running) >= maxPerNode:
		abortMostSilent(b.running)
		return fmt.Errorf("this server is running %d searches already", maxPerNode)
	}
	b.running = append(b.running, p)
	return nil
}

func abortMostSilent(places []*place) {
	p := slices.MaxFunc(places, func(a, b *place) int { return cmp.Compare(a.receiver.Silence(), b.receiver.Silence()) })
	if p.receiver.Silence() >= longestSilence {
		p.receiver.Abort()
	}
}

func (b *Budget) leave(p *place) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running = slices.DeleteFunc(b.running, func(other *place) bool { return other == p })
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
