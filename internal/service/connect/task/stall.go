// SPDX-License-Identifier: Apache-2.0

package task

import (
	"time"

	"gregor/connect"
)

// This file decides when a running task is reported as stalled.
//
// The problem. A task retries temporary errors for as long as they last, so a task whose database
// is down still has the state RUNNING. An operator needs to learn that the task makes no progress,
// and why.
//
// The obvious tests give false alarms. "No records for some time" also describes a healthy task
// with an idle topic. "The last call has failed" also describes a single timeout, and a sink that
// is only rate-limited by its target. So a task is stalled only after an unbroken streak of
// failures that has lasted for stalledAfter.
//
// The steps:
//
//  1. Each attempt has four streaks: for requests that the brokers do not complete, for a source's
//     Read, for the connector's other calls, and for what the connector declares with
//     connect.Blocked. A failure begins or continues its streak, and a success ends it.
//  2. A streak grows during the delay before a retry, but not while the retry runs, because a slow
//     retry may still succeed. If the retry fails too, its duration is added to the streak.
//  3. A Write that fails but has stored further records ends the streak (noteProgress).
//  4. A source that has recovered may wait in Read for a long time, and so has no success to show.
//     Its streak therefore also ends when the retried Read has run without failing for twice as
//     long as the last failed Read took, but for at least 10 seconds and at most 5 minutes.
//  5. The status reports the first streak that is long enough, in the order of step 1.
//
// For example, a source's Read fails after 3 seconds each time, and is retried after 2 seconds. The
// failures at 0, 5, 10 and 15 seconds make the task stalled at 15 seconds. The retry at 17 seconds
// connects, and waits for data. At 27 seconds it has not failed for 10 seconds, and the stall ends.

const (
	// stalledAfter is how long a task must keep failing before it is reported as stalled.
	stalledAfter = 15 * time.Second
	// stallTextRenewal is how often the text of a stall is updated to the latest error. Each new
	// text is a record in the status topic, and errors may differ at each attempt, for example in a
	// port number.
	stallTextRenewal = time.Minute
	// These are the bounds of the time for which a Read must not fail before the source counts as
	// recovered.
	shortestReadProof, longestReadProof = 10 * time.Second, 5 * time.Minute
)

// Stall says since when a running task has kept failing at its work, and with which error. The zero
// value means that the task advances or is idle.
type Stall struct {
	Since    time.Time
	Obstacle string
}

// failureStreak records consecutive failures of one kind. The zero value means that there is no
// failure. Its methods get the time as an argument.
type failureStreak struct {
	Stall
	renewed time.Time
	// retryAt is when the failed call is repeated; the time after retryAt does not count as
	// failing. provenAt is when the streak ends if no further failure occurs. A zero time means
	// that the rule does not apply.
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

// noteRead adds a failure of a source's Read. took is the duration of the call, and delay is the
// time until its retry.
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

// failureStreaks has the streaks of one attempt, by the origin of the failures. waits.mu guards
// them.
type failureStreaks struct {
	// call is for retriable errors of any call except Read, and read is for the errors of Read.
	// kafka is for a request that the brokers do not complete, and declared is for the argument of
	// connect.Blocked.
	call, read, kafka, declared failureStreak
	// ofChild is the stall that the task's child process reports.
	ofChild Stall
	// advanced reports that the call which has just failed did a part of its work.
	advanced bool
}

// noteDelay records when a failed call will be retried. It ends the streak if the call has made
// progress.
func (all *failureStreaks) noteDelay(delay time.Duration, now time.Time) {
	all.call.retryAt = now.Add(delay)
	if all.advanced {
		all.call, all.advanced = failureStreak{}, false
	}
}

// noteWait updates the streaks when the task's reason for waiting changes. An empty text means that
// the wait has ended. A wait for Kafka counts from since, and a retry counts from now.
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

// change calls f with the streaks, and holds their lock meanwhile.
func (w *waits) change(f func(*failureStreaks)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.streaks)
}

// noteProgress is called after each retriable failure of a Write, and returns how many of the
// records have arrived at the target. before is its result for the previous failure. A sink that is
// slow or rate-limited also asks for retries, and is healthy as long as that number rises.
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
