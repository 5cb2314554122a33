// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/connect"
	"gregor/internal/base/wait"
	"gregor/internal/service/connect/tablesink"
)

// supervise runs body until the handle is stopped, again after each failure that allows it.
//
// Differs from Kafka, where a failed task always waits for somebody to restart it.
func (h *Handle) supervise(body func(*attempt) error) {
	defer close(h.stopped)
	settings, err := connect.Plugin{Settings: limitSettings()}.Configure(h.raw)
	if err != nil {
		settings, _ = connect.Plugin{Settings: limitSettings()}.Configure(nil) // The attempt reports the error.
	}
	policy := restartPolicy{settings: settings}
	for {
		began := time.Now()
		err := h.runAttempt(body)
		switch {
		case h.stopping.Err() != nil:
			if err != nil && !isInterruption(err) {
				h.log.Warn("did not stop cleanly", "error", err)
			}
			return
		case errors.Is(err, connect.ErrDone):
			h.log.Info("finished")
			h.stats.set(probationMillis, 0)
			h.stayDone()
			return
		case errors.Is(err, tablesink.ErrReadAgain):
			h.log.Info("starting again", "reason", err)
			continue
		case errors.As(err, new(tableRetry)):
			h.stats.add(restarts, 1)
			h.beginProbation(err, 10*settings.Millis("gregor.restart.backoff.ms"))
			continue
		case err == nil:
			err = errStopped
		}
		next := policy.decide(err, time.Since(began), !h.recovering(), rand.Float64())
		if !h.backOff(err, next) {
			return
		}
		h.stats.add(restarts, 1)
		h.beginProbation(err, next.probation)
	}
}

// backOff reports a failure and waits. It returns whether to try again.
func (h *Handle) backOff(err error, next decision) bool {
	status := Status{State: Failed, Trace: err.Error()}
	switch {
	case next.never:
		h.log.Error("failed", "error", err)
		status.Final = true
		h.report(h.stopping, status)
		return false
	case next.halt != "":
		h.log.Error("failed", "error", err, "no_restart", next.halt)
		status.Waiting = "a restart by hand, because " + next.halt
		status.Trace += "\nThe task does not restart by itself, because " + next.halt + ". Remove the cause, then restart it."
		h.report(h.stopping, status)
		return false
	}
	status.Waiting = fmt.Sprintf("attempt %d at %s", next.attempt, time.Now().Add(next.delay).Format("15:04:05 MST"))
	status.Trace += "\n" + status.Waiting
	h.log.Error("failed", "error", err, "restart_in", next.delay.Round(time.Millisecond))
	h.report(h.stopping, status)
	return wait.Sleep(h.stopping, next.delay) == nil
}

// stayDone keeps the state of a finished task at what was asked for, since operators wait for that.
func (h *Handle) stayDone() {
	for h.stopping.Err() == nil {
		status := Status{State: Running, Done: true, Waiting: connect.ErrDone.Error()}
		paused, unchanged := h.pauseState()
		if paused {
			status.State = Paused
		}
		h.report(h.stopping, status)
		select {
		case <-unchanged.Done():
		case <-h.stopping.Done():
		}
	}
}

// backoff doubles first with each failure up to longest, and spreads it by 20 % with random, from 0 to 1.
func backoff(first, longest time.Duration, failures int, random float64) time.Duration {
	return wait.Jitter(wait.Backoff{First: first, Longest: longest}.Delay(failures), random)
}

func isPermanent(err error) bool {
	return errors.As(err, new(*connect.PermanentError)) || errors.As(err, new(*connect.SettingError)) ||
		errors.Is(err, kerr.SaslAuthenticationFailed)
}

func isInterruption(err error) bool {
	return errors.Is(err, errStopped) || errors.Is(err, errKilled) || errors.Is(err, context.Canceled) || errors.Is(err, connect.ErrDone)
}

// closedWithin reports whether done is closed in time.
func closedWithin(done <-chan struct{}, d time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(d):
		return false
	}
}
