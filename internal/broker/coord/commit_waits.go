// SPDX-License-Identifier: Apache-2.0

package coord

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// wait is a caller, or an OnCommitted, that waits until the log is committed up to end.
type wait struct {
	end         int64
	deadline    time.Time
	to          Ticket
	reply       any
	onCommitted func(time.Time, bool, error) Result
}

// due are effects to be executed when the log is committed up to end.
type due struct {
	end     int64
	effects []Effect
}

// advanceCommitted notifies the shard of new commits, and ends the waits for them.
func (l *loop[S]) advanceCommitted() {
	if c := min(l.log.Committed(), l.written); c > l.committed {
		l.committed = c
		l.shard.Committed(c)
	}
	for len(l.effects) > 0 && l.effects[0].end <= l.committed {
		d := l.effects[0]
		l.effects[0] = due{}
		l.effects = l.effects[1:]
		if len(l.effects) == 0 {
			l.effects = nil
		}
		for _, e := range d.effects {
			l.cfg.Effect(l.partition, l.epoch, e)
		}
	}
	for len(l.waits) > 0 && l.waits[0].end <= l.committed {
		l.pop(l.cfg.Now(), nil)
	}
}

// pop removes the first wait and ends it with err.
func (l *loop[S]) pop(now time.Time, err error) {
	w := l.waits[0]
	l.waits[0] = wait{}
	l.waits = l.waits[1:]
	if len(l.waits) == 0 {
		l.waits = nil
	}
	if w.reply != nil {
		if err != nil {
			w.reply = nil
		}
		l.answer(w.to, w.reply, err)
	}
	if w.onCommitted != nil {
		l.execute(0, w.onCommitted(now, true, err), now)
	}
}

// fire ends waits that have timed out, and fires the shard's timers. It processes commits
// first: after a slow disk blocked the loop, a wait may be over its deadline although its
// records are committed.
func (l *loop[S]) fire() {
	next := l.shard.Next()
	if next.IsZero() && len(l.waits) == 0 {
		return
	}
	now := l.cfg.Now()
	if len(l.waits) > 0 && !l.waits[0].deadline.After(now) {
		l.advanceCommitted()
		for len(l.waits) > 0 && !l.waits[0].deadline.After(now) {
			l.pop(now, kerr.RequestTimedOut)
		}
	}
	if !next.IsZero() && !next.After(now) && !l.timersAfter.After(now) {
		l.tick(now)
	}
}

// later returns the time that is further from now. It does not compare a with b: a deadline from a record has only a wall time, and
// after a change of the wall clock that comparison would disagree with fire. The loop would then wake again and again without a tick.
func later(a, b, now time.Time) time.Time {
	if a.Sub(now) < b.Sub(now) {
		return b
	}
	return a
}

// arm sets the timer to the next deadline, and awaits the next commit.
func (l *loop[S]) arm() {
	next := l.shard.Next()
	if !next.IsZero() && !l.timersAfter.IsZero() {
		next = later(next, l.timersAfter, l.cfg.Now())
	}
	if len(l.waits) > 0 && (next.IsZero() || l.waits[0].deadline.Before(next)) {
		next = l.waits[0].deadline
	}
	// The timer is not set to a later time: firing too early costs less than a Reset in every
	// turn of the loop.
	if !next.IsZero() && (l.timerAt.IsZero() || next.Before(l.timerAt)) {
		l.timer.Reset(next.Sub(l.cfg.Now()))
		l.timerAt = next
	}

	end := l.written
	if len(l.waits) > 0 {
		end = l.waits[0].end
	}
	switch {
	case l.committed >= end:
		l.stopAwaiting()
	case l.await == nil || l.awaitEnd != end:
		l.stopAwaiting()
		l.await, l.stopAwait = l.log.Await(end)
		l.awaitEnd = end
	}
}

func (l *loop[S]) stopAwaiting() {
	if l.stopAwait != nil {
		l.stopAwait()
		l.stopAwait = nil
	}
	l.await = nil
}
