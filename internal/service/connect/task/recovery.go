// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"gregor/connect"
	"gregor/internal/base/wait"
)

// After a failure a task is on probation: it reports RESTARTING, with that failure as its trace, where it would report RUNNING.
// It has recovered when it commits progress, or has nothing left to do once the time of probation is over.
// The probation is one of the task's figures, and so travels to and from a child process with them.

func (h *Handle) recovering() bool { return h.stats.get(probationMillis) > 0 }

func (h *Handle) beginProbation(failure error, length time.Duration) {
	h.stats.set(probationMillis, length.Milliseconds())
	h.reportMu.Lock()
	h.lastFailure = failure.Error()
	h.reportMu.Unlock()
	h.report(h.stopping, Status{State: Restarting})
}

// shown returns a status as others see it. The caller holds reportMu.
func (h *Handle) shown(s Status) Status {
	if s.State == Restarting || (s.State == Running && h.recovering()) {
		return Status{State: Restarting, Trace: h.lastFailure}
	}
	return s
}

func (a *attempt) endProbation() {
	h := a.handle
	if !h.recovering() {
		return
	}
	h.reportMu.Lock()
	defer h.reportMu.Unlock()
	if a.ctx.Err() == nil && h.stopping.Err() == nil {
		h.stats.set(probationMillis, 0)
		h.publish(h.reported)
	}
}

// endProbationWhenIdle lets a task recover that has no records to prove itself with.
func (a *attempt) endProbationWhenIdle(ctx context.Context) error {
	pause := time.Duration(a.stats.get(probationMillis)) * time.Millisecond
	for a.handle.recovering() && wait.Sleep(ctx, pause) == nil {
		if a.stats.get(recordsActive) == 0 && a.waits.onlyForInput() {
			a.endProbation()
		}
		pause = min(pause, time.Second)
	}
	return nil
}

// effects is what an attempt has done that its successor would do again.
type effects struct {
	ephemeral atomic.Bool // the source's input cannot be read again, so nothing is
	sent      atomic.Bool // it has taken messages from a queue, or written records or dead letters that consumers can see
	refused   atomic.Bool // Kafka or a converter failed, and not the origin
}

// classify marks the cause of an attempt's end if a restart is futile or harmful.
func (a *attempt) classify(cause error) error {
	switch e := &a.effects; {
	case e.ephemeral.Load():
		return cause
	case errors.As(cause, new(*badRecordError)):
		return recordFailure{cause}
	// After a refusal, progress does not count: it may be that of another queue or topic.
	case e.sent.Load() && (a.handle.recovering() || e.refused.Load()):
		return connect.Recurring(cause)
	}
	return cause
}
