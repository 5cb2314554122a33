// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"
	"strings"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
)

const (
	maxTrace    = 64 << 10
	maxObstacle = 1 << 10
	// stallCheck is how often running jobs are looked at, because a stall begins without an event.
	stallCheck = 2 * time.Second
	// reportPause lets changes accumulate, and slows down two workers that disagree for a moment.
	reportPause = 20 * time.Millisecond
)

// reporter keeps the status topic equal to what runs here. One goroutine owns it.
type reporter struct {
	h        *Herder
	reported map[plan.Job]store.Status
}

func (h *Herder) reportStatuses(ctx context.Context) {
	r, done := reporter{h: h}, make(chan struct{})
	for ctx.Err() == nil {
		_, topicChanged := h.statuses.Watch()
		_, membershipChanged := h.membership.Watch()
		if err := r.report(ctx); err != nil && ctx.Err() == nil {
			h.Log.Warn("cannot report the status of tasks; trying again", "error", err)
			_ = wait.Sleep(ctx, 2*time.Second)
			continue
		}
		close(done)
		done = make(chan struct{})
		var due <-chan time.Time
		if len(h.running.Load()) > 0 {
			due = time.After(stallCheck)
		}
		select {
		case done = <-h.flushRequests:
			continue
		case <-due:
		case <-h.statusChanged:
		case <-topicChanged:
		case <-membershipChanged:
		case <-ctx.Done():
		}
		_ = wait.Sleep(ctx, reportPause)
	}
}

func (r *reporter) report(ctx context.Context) error {
	for _, step := range []func(context.Context) error{r.reportJobs, r.reportTopics, r.removeOutdated} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (h *Herder) localStatus(in *instance) store.Status {
	s := in.status()
	trace := strings.ToValidUTF8(s.Trace[:min(len(s.Trace), maxTrace)], "?") // It must read back equal.
	status := store.Status{State: s.State, Trace: trace, WorkerID: h.WorkerID, Version: in.version, Behaviour: in.behaviour}
	status.Need = strings.ToValidUTF8(s.Need[:min(len(s.Need), maxObstacle)], "?")
	if s.State == store.Running && !s.Stall.Since.IsZero() {
		status.StalledSince = s.Stall.Since.UnixMilli()
		status.Obstacle = strings.ToValidUTF8(s.Stall.Obstacle[:min(len(s.Stall.Obstacle), maxObstacle)], "?")
	}
	if s.State == store.Running {
		status.SetBacklog(s.Backlog, time.Now())
		status.SetOverflow(s.Overflow)
		status.SourceReport = s.SourceReport
	}
	return status
}

// reportJobs writes what has changed here, and what a former owner has overwritten.
func (r *reporter) reportJobs(ctx context.Context) error {
	s := r.h.configs.Load()
	stored := r.h.statuses.Load().Jobs
	generation := r.h.membership.Load().generation
	current := map[plan.Job]store.Status{}
	var records []store.Record
	for j, in := range r.h.running.Load() {
		status, found := r.h.localStatus(in), stored[j]
		status.Backlog = status.Backlog.Following(r.reported[j].Backlog)
		current[j], found.Generation = status, 0
		if s.Has(j) && (status != r.reported[j] || (status != found && stored[j].Generation <= generation)) {
			status.Generation = generation
			records = append(records, status.Record(j))
		}
	}
	for j := range r.reported {
		if _, runs := current[j]; !runs && s.Has(j) && stored[j].WorkerID == r.h.WorkerID {
			records = append(records, unassigned(stored[j], generation).Record(j))
		}
	}
	err := r.h.statusLog.Append(ctx, records...)
	if err == nil {
		r.reported = current
	}
	return err
}

func unassigned(s store.Status, generation int32) store.Status {
	s.State = store.Unassigned
	s.Trace = ""
	s.StalledSince, s.Obstacle = 0, ""
	s.Need = ""
	s.OldestPending, s.Expiring = 0, false
	s.Backlog = store.BacklogSample{}
	s.SourceReport = ""
	s.Generation = generation
	return s
}

// reportTopics writes first uses of topics. After a reset, a task reports its next use again.
func (r *reporter) reportTopics(ctx context.Context) error {
	for j, in := range r.h.running.Load() {
		stored := r.h.statuses.Load().Topics
		var added []string
		var records []store.Record
		for key, reported := range in.topics.Range {
			topic, _ := key.(string)
			use := store.TopicUse{Connector: j.Connector, Topic: topic}
			if was, _ := reported.(bool); !was {
				added = append(added, topic)
				records = append(records, use.Record(j.Task, time.Now()))
			} else if !stored[use] {
				in.topics.Delete(topic)
				in.handle.ResetTopics()
			}
		}
		if err := r.h.statusLog.Append(ctx, records...); err != nil {
			return err
		}
		for _, topic := range added {
			in.topics.Store(topic, true)
		}
	}
	return nil
}

// removeOutdated is the leader's part: it removes the statuses of deleted jobs, and corrects those of absent
// workers. Only the leader adds jobs, so its configuration is never behind a status.
//
// Differs from Kafka, where the tasks of a dead worker stay RUNNING until another worker has started them.
func (r *reporter) removeOutdated(ctx context.Context) error {
	stored := r.h.statuses.Load()
	m := r.h.membership.Load()
	s := r.h.configs.Load()
	if !m.stable || !m.leader {
		return nil
	}
	var records []store.Record
	for j, status := range stored.Jobs {
		if !s.Has(j) {
			records = append(records, store.StatusTombstone(j))
		} else if !m.rejoinAt.IsZero() && m.owners[j] == "" && status.State != store.Unassigned && status.Generation < m.generation {
			records = append(records, unassigned(status, m.generation).Record(j))
		}
	}
	for seen := range stored.Seen {
		if !s.Has(plan.ConnectorJob(seen.Connector)) {
			records = append(records, seen.Tombstone())
		}
	}
	for use := range stored.Topics {
		if !s.Has(plan.ConnectorJob(use.Connector)) {
			records = append(records, use.Tombstone())
		}
	}
	return r.h.statusLog.Append(ctx, records...)
}
