// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/base/wait"
	"gregor/internal/config"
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
	rate func() int64

	mu   sync.Mutex
	free time.Time // from when on further bytes may be moved
}

// wait returns when n bytes may be moved.
func (p *pace) wait(ctx context.Context, n int64) error {
	rate := p.rate()
	if rate == config.Unthrottled {
		return nil
	}
	p.mu.Lock()
	now := time.Now()
	delay := max(p.free.Sub(now), 0)
	p.free = now.Add(delay + time.Duration(float64(n)/float64(rate)*float64(time.Second)))
	p.mu.Unlock()
	// It sleeps in steps, so that a raised rate takes effect.
	for ; delay > 0 && p.rate() <= rate; delay -= time.Second {
		if err := wait.Sleep(ctx, min(delay, time.Second)); err != nil {
			return err
		}
	}
	if delay > 0 {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.free = time.Time{}
	}
	return nil
}
