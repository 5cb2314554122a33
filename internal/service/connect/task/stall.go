// SPDX-License-Identifier: Apache-2.0

package task

import (
	"time"

	"gregor/connect"
)

const (
	// stalledAfter is for how long a task must fail at its work to be stalled.
	stalledAfter = 15 * time.Second
	// stallTextRenewal is how often the text of a stall follows its error. Each new text is a record in the status topic, and
	// an error may differ at each attempt, as by a port.
	stallTextRenewal = time.Minute
	// A source that has recovered waits in Read for data, and so has no success to show. It has recovered when a Read has
	// not failed for twice as long as the last one took to fail, within these bounds.
	shortestReadProof, longestReadProof = 10 * time.Second, 5 * time.Minute
)

// Stall says that a task runs, has work, and fails at it. The zero value is that of a task that advances or is idle.
type Stall struct {
	Since    time.Time
	Obstacle string
}

// failureStreak follows consecutive failures of one kind. The zero value has none. It is pure.
type failureStreak struct {
	Stall
	renewed time.Time
	// If they are set, the task is known to fail only until retryAt, and has recovered without a further failure by provenAt.
	retryAt, provenAt time.Time
}

// note adds a failure; an empty text is a success.
func (o *failureStreak) note(text string, now time.Time) {
	switch {
	case text == "":
		*o = failureStreak{}
	case o.Since.IsZero() || o.hasPassed(now):
		*o = failureStreak{Stall: Stall{now, text}, renewed: now}
	case now.Sub(o.Since) < stalledAfter || now.Sub(o.renewed) >= stallTextRenewal:
		o.Obstacle, o.renewed = text, now
	}
}

// noteRead adds the failure of a source's Read, which has taken some time and is repeated after a delay.
func (o *failureStreak) noteRead(text string, took, delay time.Duration, now time.Time) {
	o.note(text, now)
	o.retryAt = now.Add(delay)
	o.provenAt = o.retryAt.Add(min(max(2*took, shortestReadProof), longestReadProof))
}

func (o *failureStreak) hasPassed(now time.Time) bool {
	return !o.provenAt.IsZero() && now.After(o.provenAt)
}

func (o *failureStreak) stalls(now time.Time) bool {
	if o.Since.IsZero() || o.hasPassed(now) {
		return false
	}
	if !o.retryAt.IsZero() && o.retryAt.Before(now) {
		now = o.retryAt
	}
	return now.Sub(o.Since) >= stalledAfter
}

// failureStreaks are those of one attempt, by where they are found. They are guarded by waits.mu.
type failureStreaks struct {
	// call is a retriable error of any call but Read, kafka a request that the brokers do not complete, and declared
	// the argument of connect.Blocked.
	call, read, kafka, declared failureStreak
	// ofChild is the stall that the task's child process reports.
	ofChild Stall
	// advanced reports that the call which has just failed did a part of its work.
	advanced bool
}

// noteDelay follows the failure of a call. The next attempt may be slow and succeed, so its time does not count until it fails.
func (all *failureStreaks) noteDelay(delay time.Duration, now time.Time) {
	all.call.retryAt = now.Add(delay)
	if all.advanced {
		all.call, all.advanced = failureStreak{}, false
	}
}

// noteWait learns from a reason for waiting, which begins at since, or at once if that is zero.
func (all *failureStreaks) noteWait(kind waitKind, text string, since time.Time) {
	switch {
	case kind == waitRetry:
		all.call.note(text, time.Now())
	case kind == waitKafka && text == "":
		all.kafka = failureStreak{}
	case kind == waitKafka && all.kafka.Since.IsZero():
		all.kafka.note(text, since)
	case kind == waitKafka:
		all.kafka.note(text, time.Now())
	}
}

func (w *waits) stall(now time.Time) Stall {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.streaks.kafka.stalls(now) {
		return Stall{w.streaks.kafka.Since, "waiting for " + w.streaks.kafka.Obstacle}
	}
	for _, o := range []*failureStreak{&w.streaks.read, &w.streaks.call, &w.streaks.declared} {
		if o.stalls(now) {
			return o.Stall
		}
	}
	return w.streaks.ofChild
}

// change gives a function the failureStreaks under their lock.
func (w *waits) change(f func(*failureStreaks)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.streaks)
}

// noteProgress is called after each retriable failure of a Write, with what it has returned for the one before. A sink
// that is slow or limited by its target asks for retries too, and is healthy as long as more records arrive.
func (w *writer) noteProgress(records []connect.Record, before int) (arrived int) {
	reporter, ok := w.sink.(connect.ProgressReporter)
	if !ok {
		return 0
	}

	durable := reporter.Durable()
	for i := range records {
		if records[i].Offset < durable[records[i].Origin] {
			arrived++
		}
	}
	w.waits.change(func(all *failureStreaks) { all.advanced = arrived > before })
	return arrived
}

// Blocked is called by connect.Blocked.
func (a *attempt) Blocked(cause error) {
	text := ""
	if cause != nil {
		text = cause.Error()
	}
	a.waits.change(func(all *failureStreaks) { all.declared.note(text, time.Now()) })
}
