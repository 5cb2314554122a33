// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"sync"
	"time"
)

// waitKind is a cause of waiting. The first that applies is reported.
type waitKind int

const (
	waitRetry waitKind = iota
	waitKafka
	waitConnector
	waitCall
	waitTopics
	waitNotice // It is no wait, but says more than that the task is idle.
	waitInput
	waitKinds
)

// noticeable is how long a routine wait must last to be reported.
const noticeable = 2 * time.Second

// waits tracks why a task makes no progress.
type waits struct {
	mu    sync.Mutex
	text  [waitKinds]string
	since [waitKinds]time.Time // zero: report at once

	streaks failureStreaks
	// need is the last argument of connect.NeedsAdministrator.
	need string
}

// set gives a reason that is reported at once. An empty one clears it.
func (w *waits) set(kind waitKind, text string) { w.store(kind, text, time.Time{}) }

// begin starts a routine wait.
func (w *waits) begin(kind waitKind, what string) (end func()) {
	w.store(kind, what, time.Now())
	return func() { w.set(kind, "") }
}

func (w *waits) store(kind waitKind, text string, since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.text[kind], w.since[kind] = text, since
	w.streaks.noteWait(kind, text, since)
}

// onlyForInput reports whether the task waits neither for Kafka, nor for a call or its repetition.
func (w *waits) onlyForInput() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text[waitRetry] == "" && w.text[waitKafka] == "" && w.text[waitCall] == ""
}

func (w *waits) reason(now time.Time) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	for kind, text := range w.text {
		switch since := w.since[kind]; {
		case text == "":
		case since.IsZero():
			return text
		case now.Sub(since) >= noticeable:
			return fmt.Sprintf("waiting for %s (%v)", text, now.Sub(since).Truncate(time.Second))
		}
	}
	return ""
}

// NeedsAdministrator is called by connect.NeedsAdministrator.
func (a *attempt) NeedsAdministrator(problem string) {
	a.waits.mu.Lock()
	defer a.waits.mu.Unlock()
	a.waits.need = problem
}

func (w *waits) currentNeed() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.need
}
