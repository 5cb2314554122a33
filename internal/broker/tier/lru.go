// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"container/list"
	"context"
	"math"
	"sync"
	"time"
)

// lru keeps values up to a total weight, and drops those that were not used for the longest time.
type lru[K comparable, V any] struct {
	limit   func() int64
	most    func() int // It limits the number of values, and may be nil.
	weight  func(V) int64
	dropped func(V) // may be nil; it is called without the lock

	mu    sync.Mutex
	items map[K]*list.Element
	order list.List // of *lruItem, the last used first
	total int64
}

type lruItem[K comparable, V any] struct {
	key   K
	value V
	used  time.Time
}

func (c *lru[K, V]) get(key K) (value V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.items[key]
	if !ok {
		return value, false
	}
	c.order.MoveToFront(e)
	item := e.Value.(*lruItem[K, V])
	item.used = time.Now()
	return item.value, true
}

// peek is get without counting as a use.
func (c *lru[K, V]) peek(key K) (value V, lastUse time.Time, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.items[key]
	if !ok {
		return value, lastUse, false
	}
	item := e.Value.(*lruItem[K, V])
	return item.value, item.used, true
}

func (c *lru[K, V]) remove(key K) {
	var gone []V
	c.mu.Lock()
	if e, ok := c.items[key]; ok {
		gone = append(gone, c.removeLocked(e))
	}
	c.mu.Unlock()
	c.drop(gone)
}

// put keeps at least the new value, whatever its weight.
func (c *lru[K, V]) put(key K, value V) {
	limit, most := c.limit(), math.MaxInt
	if c.most != nil {
		most = c.most()
	}
	var gone []V
	c.mu.Lock()
	if old, ok := c.items[key]; ok {
		gone = append(gone, c.removeLocked(old))
	}
	if c.items == nil {
		c.items = map[K]*list.Element{}
	}
	c.items[key] = c.order.PushFront(&lruItem[K, V]{key, value, time.Now()})
	c.total += c.weight(value)
	for (c.total > limit || c.order.Len() > most) && c.order.Len() > 1 {
		gone = append(gone, c.removeLocked(c.order.Back()))
	}
	c.mu.Unlock()
	c.drop(gone)
}

// removeIf drops the values for which unwanted returns true.
func (c *lru[K, V]) removeIf(unwanted func(V) bool) {
	var gone []V
	c.mu.Lock()
	for _, e := range c.items {
		if unwanted(e.Value.(*lruItem[K, V]).value) {
			gone = append(gone, c.removeLocked(e))
		}
	}
	c.mu.Unlock()
	c.drop(gone)
}

// removeUnused drops the values that were not used for a time.
func (c *lru[K, V]) removeUnused(life time.Duration) {
	var gone []V
	c.mu.Lock()
	for e := c.order.Back(); e != nil && time.Since(e.Value.(*lruItem[K, V]).used) >= life; e = c.order.Back() {
		gone = append(gone, c.removeLocked(e))
	}
	c.mu.Unlock()
	c.drop(gone)
}

func (c *lru[K, V]) removeLocked(e *list.Element) V {
	item := c.order.Remove(e).(*lruItem[K, V])
	delete(c.items, item.key)
	c.total -= c.weight(item.value)
	return item.value
}

func (c *lru[K, V]) drop(gone []V) {
	for _, v := range gone {
		if c.dropped != nil {
			c.dropped(v)
		}
	}
}

func (c *lru[K, V]) size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.total
}

func (c *lru[K, V]) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.order.Len()
}

// loads runs one load for each key at a time. A load goes on when those who wait for it give up.
type loads[K comparable, V any] struct {
	mu      sync.Mutex
	running map[K]*load[V]
}

type load[V any] struct {
	done  chan struct{}
	value V
	err   error
}

// start begins a load unless one is running, and returns the one that runs.
func (l *loads[K, V]) start(s *Service, key K, run func() (V, error)) (_ *load[V], began bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if running := l.running[key]; running != nil {
		return running, false
	}
	x := &load[V]{done: make(chan struct{})}
	began = s.spawn(func() {
		x.value, x.err = run()
		l.mu.Lock()
		delete(l.running, key)
		l.mu.Unlock()
		close(x.done)
	})
	if !began {
		x.err = context.Canceled
		close(x.done)
		return x, false
	}
	if l.running == nil {
		l.running = map[K]*load[V]{}
	}
	l.running[key] = x
	return x, true
}

func (x *load[V]) wait(ctx context.Context) (value V, err error) {
	select {
	case <-x.done:
		return x.value, x.err
	case <-ctx.Done():
		return value, ctx.Err()
	}
}
