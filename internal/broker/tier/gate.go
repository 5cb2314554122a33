// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"errors"
	"slices"
	"sync"

	"gregor/internal/base/objstore"
	"gregor/internal/base/wait"
)

// gate limits concurrent requests to the store. It halves the limit when the store is overloaded, and raises it again by one
// with each success. Those who wait enter in order.
type gate struct {
	limit func() int

	mu       sync.Mutex
	running  int
	withheld int // of the limit
	waiting  []chan struct{}
}

func (g *gate) allowed() int { return max(g.limit()-g.withheld, 1) }

// do runs request when there is room for it.
func (g *gate) do(ctx context.Context, request func() error) error {
	if err := g.enter(ctx); err != nil {
		return err
	}
	err := request()
	g.mu.Lock()
	defer g.mu.Unlock()
	if errors.Is(err, objstore.ErrBusy) {
		g.withheld = max(g.limit()-(g.allowed()+1)/2, 0)
	} else if err == nil {
		g.withheld = max(g.withheld-1, 0)
	}
	g.running--
	g.admitLocked()
	return err
}

func (g *gate) enter(ctx context.Context) error {
	admitted := make(chan struct{})
	g.mu.Lock()
	g.waiting = append(g.waiting, admitted)
	g.admitLocked()
	g.mu.Unlock()
	select {
	case <-admitted:
		return nil
	case <-ctx.Done():
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if i := slices.Index(g.waiting, admitted); i >= 0 {
		g.waiting = slices.Delete(g.waiting, i, i+1)
	} else {
		g.running--
		g.admitLocked()
	}
	return ctx.Err()
}

func (g *gate) admitLocked() {
	for len(g.waiting) > 0 && g.running < g.allowed() {
		close(g.waiting[0])
		g.waiting = g.waiting[1:]
		g.running++
	}
}

func (g *gate) queued() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.waiting)
}

// pace limits the bytes a second of all uploads, or of all downloads.
type pace struct {
	rate  func() int64
	bytes wait.Limiter
}

// wait returns when n bytes may be moved.
func (p *pace) wait(ctx context.Context, n int64) error {
	return p.bytes.WaitTurn(ctx, n, func() float64 { return float64(p.rate()) })
}
