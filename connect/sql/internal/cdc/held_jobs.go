// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"slices"
	"time"

	"gregor/connect/sql/internal/cdc/offset"
)

// This file handles a job that cannot read its next chunk yet. An exact copy reads other tables
// meanwhile, and names the table as blocked if the wait lasts longer than most migrations.

const (
	maxRetryDelay = time.Second
	maxPatience   = 10 * time.Minute
	// blockedAfter is how long the task may wait for an obstacle before it raises a cause.
	blockedAfter = 10 * time.Minute
)

// heldJob is what the task remembers of a job from its first wait to its next chunk.
type heldJob struct {
	cause string
	since time.Time
	// slowWriters has the transactions that were open when the job last lost its turn.
	slowWriters []string
}

func (i *incremental) retryLater(reason string) {
	i.retryAt = time.Now().Add(min(maxRetryDelay, i.statusInterval))
	job := i.backlog.Jobs[0]
	canBlock := i.ExactCopy && i.states.definition(job.Table).Unread && i.reading != nil
	shown := "the incremental snapshot of " + job.Table + ", which is held up by " + reason
	if canBlock {
		i.status.set(statusIncremental, shown)
	} else {
		i.status.await(statusIncremental, shown)
	}

	s := i.states.of(job.Table).afterWait(job.Cause, time.Now())
	i.change(job.Table, s)
	isOverdue := time.Since(s.held.since) > blockedAfter
	if isOverdue && canBlock {
		i.blockUntilRead(i.reading.table, "its snapshot is held up by "+reason,
			"the copy continues once that has ended; the view pg_locks shows the sessions that use the table")
	}
}

// awaitWriters is for a job that waits for transactions. A job that begins again must wait for the writers of that
// moment, so the patience grows until one job has made progress. No job waits twice for the same transaction.
func (i *incremental) awaitWriters(id string) {
	i.retryLater("transactions that are still open")
	if i.heldSince.IsZero() {
		i.heldSince = time.Now()
	}

	writers, held := i.reading.writers, i.states.of(id).held
	if slices.ContainsFunc(writers, func(writer string) bool { return slices.Contains(held.slowWriters, writer) }) {
		i.letOthersPass()
	} else if time.Since(i.heldSince) > i.patience && i.letOthersPass() {
		i.change(id, i.states.of(id).afterLosingTurn(writers))
		i.patience = min(2*i.patience, maxPatience)
	}
}

// letOthersPass moves the jobs of the first table to the end, and reports whether another table now comes first.
func (i *incremental) letOthersPass() bool {
	var own, others []offset.Job
	for _, job := range i.backlog.Jobs {
		if job.Table == i.backlog.Jobs[0].Table {
			own = append(own, job)
		} else {
			others = append(others, job)
		}
	}
	if others == nil || !i.ExactCopy {
		return false
	}

	i.setJobs(append(others, own...))
	i.restart()
	i.heldSince = time.Time{}
	return true
}
