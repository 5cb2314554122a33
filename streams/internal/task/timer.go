// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"slices"

	"gregor/streams/internal/plan"
)

// Clock is the time that drives a timer.
type Clock int

// The clocks.
const (
	StreamTime Clock = iota
	WallClock
)

type timer struct {
	node          *plan.Node
	due, interval int64
	call          func(now int64)
}

// Every schedules f. Intervals that were missed are skipped (Java's PunctuationSchedule).
//
// Differs from Kafka: a stream-time timer does not fire merely because the task was opened again.
func (t *Task) Every(n *plan.Node, c Clock, interval int64, f func(now int64)) (stop func()) {
	tm := &timer{node: n, interval: interval, call: f}
	if c == WallClock {
		tm.due = t.now + interval
	} else if t.streamTime >= 0 {
		tm.advance(t.streamTime)
	}
	t.timers[c] = append(t.timers[c], tm)
	return func() { t.timers[c] = slices.DeleteFunc(t.timers[c], func(o *timer) bool { return o == tm }) }
}

// advance makes due later than now. That cannot overflow, because now is at most MaxTime.
func (tm *timer) advance(now int64) { tm.due += ((now-tm.due)/tm.interval + 1) * tm.interval }

func (t *Task) fire(c Clock, now int64) {
	for len(t.timers[c]) > 0 {
		tm := slices.MinFunc(t.timers[c], func(a, b *timer) int { return cmp.Compare(a.due, b.due) })
		if tm.due > now {
			return
		}
		tm.advance(now)
		t.Resume(tm.node, Current{Record: Record{Time: now, Offset: -1}}, func() { tm.call(now) })
	}
}
