// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"sync/atomic"
)

// Watched publishes immutable values to goroutines that may wait for the next one.
type Watched[T any] struct{ current atomic.Pointer[version[T]] }

type version[T any] struct {
	value    T
	replaced chan struct{}
}

// Watch returns the value, and a channel that is closed when it is replaced.
func (w *Watched[T]) Watch() (T, <-chan struct{}) {
	if w.current.Load() == nil {
		w.current.CompareAndSwap(nil, &version[T]{replaced: make(chan struct{})})
	}
	v := w.current.Load()
	return v.value, v.replaced
}

// Load returns the value, which is zero before the first Store.
func (w *Watched[T]) Load() T {
	value, _ := w.Watch()
	return value
}

// Store replaces the value.
func (w *Watched[T]) Store(value T) {
	if old := w.current.Swap(&version[T]{value, make(chan struct{})}); old != nil {
		close(old.replaced)
	}
}

// Await returns the first value that is ready, or the last one and the error of ctx.
func (w *Watched[T]) Await(ctx context.Context, ready func(T) bool) (T, error) {
	for {
		value, replaced := w.Watch()
		if ready(value) {
			return value, nil
		}
		select {
		case <-replaced:
		case <-ctx.Done():
			return value, ctx.Err()
		}
	}
}
