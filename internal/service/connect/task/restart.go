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
)

// healthyAfter is how long an attempt must last for the back-off to start over.
const healthyAfter = 10 * time.Minute

// supervise runs body until the handle is stopped, again after each failure.
//
// Differs from Kafka, where a failed task waits for somebody to restart it.
func (h *Handle) supervise(body func(*attempt) error) {
	defer close(h.stopped)
	policy, err := connect.Plugin{Settings: limitSettings()}.Configure(h.raw)
	if err != nil {
		policy, _ = connect.Plugin{Settings: limitSettings()}.Configure(nil) // The attempt reports the error.
	}
	for failures := 1; ; failures++ {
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
			h.stayDone()
			return
		case time.Since(began) > healthyAfter:
			failures = 1
		}
		if err == nil {
			err = errStopped
		}
		if !h.backOff(policy, err, failures) {
			return
		}
		h.stats.add(restarts, 1)
		h.report(h.stopping, Status{State: Restarting})
	}
}

// backOff reports a failure and waits. It returns whether to try again.
func (h *Handle) backOff(policy connect.Config, err error, failures int) bool {
	status := Status{State: Failed, Trace: err.Error()}
	if policy.String("gregor.restart") == "never" {
		h.log.Error("failed", "error", err)
		status.Final = true
		h.report(h.stopping, status)
		return false
	}
	delay := policy.Millis("gregor.restart.backoff.max.ms")
	if !isPermanent(err) {
		delay = backoff(policy.Millis("gregor.restart.backoff.ms"), delay, failures, rand.Float64())
	}
	next := fmt.Sprintf("attempt %d at %s", failures+1, time.Now().Add(delay).Format("15:04:05 MST"))
	status.Trace, status.Waiting = status.Trace+"\n"+next, next
	h.log.Error("failed", "error", err, "restart_in", delay.Round(time.Millisecond))
	h.report(h.stopping, status)
	return wait.Sleep(h.stopping, delay) == nil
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
