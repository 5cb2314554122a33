// SPDX-License-Identifier: Apache-2.0

// Package timerqueue is a priority queue of timers for items of which there may be very
// many, such as groups and transactional ids. It has no clock: the time is an argument.
//
// An item has at most one valid timer. Setting an earlier time adds an entry to the heap and
// makes the old one stale, which is skipped later. Setting a later time has no effect,
// because firing too early costs little. Whenever the heap has doubled, stale entries are
// removed, because an item whose timer is often set would leave very many.
//
// Invariants: timers fire in the order of their times, and of the items' names where these
// are equal, so that the order is deterministic.
//
// Concurrency: none; the owner of the queue owns the timers of the items.
package timerqueue

import (
	"container/heap"
	"slices"
	"time"
)

// Item has a timer.
type Item interface {
	comparable
	// Name orders items with the same time.
	Name() string
	// Timer is where the queue stores the time of the valid timer; zero: none is set.
	Timer() *time.Time
}

// Queue is a queue of timers. The zero Queue is empty and ready to use.
type Queue[T Item] struct {
	h    timers[T]
	full int // the size at which stale entries are removed
}

// minSweep is the smallest size at which stale entries are removed.
const minSweep = 1000

// Set makes t due at the time at or earlier; a zero time has no effect.
func (q *Queue[T]) Set(t T, at time.Time) {
	if before := t.Timer(); !at.IsZero() && (before.IsZero() || at.Before(*before)) {
		*before = at
		if len(q.h) >= max(q.full, minSweep) {
			q.sweep()
		}
		heap.Push(&q.h, timer[T]{at, t})
	}
}

// sweep removes stale entries.
func (q *Queue[T]) sweep() {
	q.h = slices.DeleteFunc(q.h, func(a timer[T]) bool { return !a.of.Timer().Equal(a.at) })
	heap.Init(&q.h)
	q.full = 2 * len(q.h)
}

// Next is a time before which no item is due; zero: the queue is empty.
func (q *Queue[T]) Next() time.Time {
	if len(q.h) == 0 {
		return time.Time{}
	}
	return q.h[0].at
}

// Due removes and returns the first item that is due at now.
func (q *Queue[T]) Due(now time.Time) (t T, ok bool) {
	for len(q.h) > 0 && !q.h[0].at.After(now) {
		a := heap.Pop(&q.h).(timer[T])
		if at := a.of.Timer(); at.Equal(a.at) {
			*at = time.Time{}
			return a.of, true
		}
	}
	return t, false
}

type timer[T Item] struct {
	at time.Time
	of T
}

type timers[T Item] []timer[T]

func (a timers[T]) Len() int { return len(a) }
func (a timers[T]) Less(i, j int) bool {
	if !a[i].at.Equal(a[j].at) {
		return a[i].at.Before(a[j].at)
	}
	return a[i].of.Name() < a[j].of.Name()
}
func (a timers[T]) Swap(i, j int) { a[i], a[j] = a[j], a[i] }
func (a *timers[T]) Push(x any)   { *a = append(*a, x.(timer[T])) }
func (a *timers[T]) Pop() any {
	old := *a
	x := old[len(old)-1]
	old[len(old)-1] = timer[T]{}
	*a = old[:len(old)-1]
	return x
}
