// SPDX-License-Identifier: Apache-2.0

package java

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
)

// ownJobs returns the jobs for which this worker answers: those that its child has or had,
// and as the leader those without a worker. It never waits, and leaves out the traces, which may have secrets.
func (r *Runtime) ownJobs() map[plan.Job]Status {
	t := r.topics.Load()
	if t == nil || t.err != nil {
		return nil //nolint:nilerr // Without the topics no failure is known.
	}

	own, all := map[plan.Job]Status{}, r.workers()
	configs, statuses := t.configs.Load(), t.statuses.Load()
	for _, j := range configs.Jobs() {
		s := statuses.of(j, all)
		s.Trace = ""
		if s.WorkerID == r.herder.WorkerID || (s.WorkerID == "" && r.herder.Leads()) {
			own[j] = s
		}
	}
	return own
}

// countJobs gives the metrics this worker's jobs, and the faults of the Java workers. A job whose Java worker has failed
// counts as failed, as in the console.
func (r *Runtime) countJobs(context.Context) error {
	jobs := map[plan.Job]store.Status{}
	for j, s := range r.ownJobs() {
		if s.WorkerFailed {
			s.State = store.Failed
		}
		jobs[j] = s.Status
	}
	r.herder.SetJavaJobs(jobs)
	r.herder.SetJavaCauses(r.herder.Snapshot().JavaCauses(r.members.Load().ids))
	return nil
}

const (
	restartSetting = settingPrefix + "restart"

	// The first delay covers the time in which a restart replaces the status.
	firstRestartDelay, longestRestartDelay = 10 * time.Second, 5 * time.Minute
	// forgetFailuresAfter is for how long a job must not have failed for the delay to start over.
	forgetFailuresAfter = 10 * time.Minute
)

// restarts has the jobs that have failed lately. It is pure, and belongs to one loop.
type restarts map[plan.Job]failedJob

type failedJob struct {
	restarts int
	// due is when the job is restarted; it is zero while the job has not failed again.
	due, lastFailed time.Time
}

// due notes the jobs that are failed now, and returns those to restart.
func (all restarts) due(failed map[plan.Job]bool, now time.Time) (jobs []plan.Job) {
	maps.DeleteFunc(all, func(_ plan.Job, f failedJob) bool { return now.Sub(f.lastFailed) > forgetFailuresAfter })
	for j, f := range all {
		if !failed[j] {
			f.due = time.Time{}
			all[j] = f
		}
	}

	for j := range failed {
		f := all[j]
		f.lastFailed = now
		switch {
		case f.due.IsZero():
			f.due = now.Add(wait.Backoff{First: firstRestartDelay, Longest: longestRestartDelay}.Delay(f.restarts + 1))
		case !now.Before(f.due):
			f.restarts++
			f.due = time.Time{}
			jobs = append(jobs, j)
		}
		all[j] = f
	}
	return jobs
}

// restartFailed restarts what has failed in this worker's child, unless its connector is paused or stopped.
//
// Differs from Kafka, where a failed task always waits for somebody to restart it.
func (r *Runtime) restartFailed(ctx context.Context, failures restarts) error {
	t := r.topics.Load()
	if t == nil || t.err != nil {
		return nil //nolint:nilerr // Without the topics nothing has run, so nothing can have failed.
	}
	connectors, failed := t.configs.Load().Connectors, map[plan.Job]bool{}
	for j, s := range r.ownJobs() {
		if s.State == store.Failed && connectors[j.Connector].Target == store.TargetStarted {
			failed[j] = true
		}
	}

	for _, j := range failures.due(failed, time.Now()) {
		path := connectorPath(j.Connector)
		if j.IsTask() {
			path += fmt.Sprint("/tasks/", j.Task)
		}
		r.log.Info("restarting a Java connector or task that has failed", "connector", j.Connector, "task", j.Task)
		if _, err := r.Call(ctx, Request{Method: http.MethodPost, Path: path + "/restart"}); err != nil {
			r.log.Warn("cannot restart a Java connector or task; it is tried again", "connector", j.Connector, "error", err)
		}
	}
	return nil
}
