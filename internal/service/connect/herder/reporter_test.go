// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
	"gregor/internal/testing/assert"
)

func runningAt(worker string, generation int32) store.Status {
	return store.Status{State: store.Running, WorkerID: worker, Generation: generation}
}

// The worker is in generation 5. An instance without a handle is STOPPED.
func TestWhoseStatusPrevails(t *testing.T) {
	for _, c := range []struct {
		what      string
		overwrite store.Status
		stillRuns bool
		want      string
	}{
		{"a former owner has overwritten it", runningAt(otherID, 4), true, "STOPPED own:1"},
		{"a later owner has overwritten it", runningAt(otherID, 6), true, "RUNNING other:1"},
		{"the job has left", runningAt(ownID, 5), false, "UNASSIGNED own:1"},
		{"the job has left, and its next owner has reported", runningAt(otherID, 6), false, "RUNNING other:1"},
	} {
		h := newLeader(t).withConnector()
		r := &reporter{h: h.Herder}
		h.running.Store(map[plan.Job]*instance{connectorJob: {}})
		for _, want := range []string{"status-connector-c", ""} {
			err := r.reportJobs(t.Context())
			assert.Result(t, "the records of a job that does not change", h.statusTopic.takeKeys(), err, want)
		}

		h.storeStatuses(c.overwrite.Record(connectorJob))
		if !c.stillRuns {
			h.running.Store(nil)
		}
		err := r.reportJobs(t.Context())
		got := h.statuses.Load().Jobs[connectorJob]
		assert.Result(t, "the status when "+c.what, got.State+" "+got.WorkerID, err, c.want)
	}
}

func TestEndOfAJobIsReportedAfterAFailedWrite(t *testing.T) {
	h := newLeader(t).withConnector()
	r := &reporter{h: h.Herder}
	h.running.Store(map[plan.Job]*instance{connectorJob: {}})
	assert.NoError(t, r.report(t.Context()))

	h.running.Store(nil)
	h.statusTopic.err = errors.New("no broker")
	assert.Result(t, "the report without a broker", "", r.report(t.Context()), "error: no broker")

	h.statusTopic.err = nil
	err := r.report(t.Context())
	assert.Result(t, "the state", h.statuses.Load().Jobs[connectorJob].State, err, store.Unassigned)
}

func TestLeaderCorrectsStatuses(t *testing.T) {
	delayed := func(m *membership) { m.rejoinAt = time.Unix(1, 0) }
	deletedTask := runningAt(otherID, 4).Record(plan.Job{Connector: "c", Task: 1})
	for _, c := range []struct {
		what   string
		stored store.Record
		change func(*membership)
		want   string
	}{
		{"a deleted task", deletedTask, func(*membership) {}, "-status-task-c-1"},
		{"a deleted task on a follower", deletedTask, func(m *membership) { m.leader = false }, ""},
		{"a deleted task during a rebalance", deletedTask, func(m *membership) { m.stable = false }, ""},
		{"a topic that a deleted sink has seen", store.SeenTopic{Connector: "d", Topic: "t"}.Record(), delayed, "-gregor-seen-topic-t:connector-d"},
		{"a topic of a deleted connector", store.TopicUse{Connector: "d", Topic: "t"}.Record(0, time.Time{}), delayed, "-status-topic-t:connector-d"},
		{"a topic of a connector", store.TopicUse{Connector: "c", Topic: "t"}.Record(0, time.Time{}), delayed, ""},
		{"a task of an absent worker", runningAt(otherID, 4).Record(taskJob), delayed, "status-task-c-0"},
		{"a task of this generation", runningAt(otherID, 5).Record(taskJob), delayed, ""},
		{"a task with an owner", runningAt(otherID, 4).Record(taskJob), func(m *membership) { delayed(m); m.owners = map[plan.Job]string{taskJob: otherID} }, ""},
	} {
		h := newLeader(t).withConnector()
		h.storeStatuses(c.stored)
		h.changeMembership(c.change)
		err := (&reporter{h: h.Herder}).removeOutdated(t.Context())
		assert.Result(t, "the records for "+c.what, h.statusTopic.takeKeys(), err, c.want)
	}
}

func TestStatusOfAJobThatDoesNotRunHere(t *testing.T) {
	for _, c := range []struct {
		what, reportedBy string
		excluded         error
		want             string
	}{
		{"nobody", "", nil, store.Unassigned},
		{"another worker", otherID, nil, store.Running},
		{"this worker before its restart", ownID, nil, store.Unassigned},
		{"a worker with the same address", ownID, errors.New("the address is taken"), store.Running},
	} {
		h := newLeader(t).withConnector()
		h.changeMembership(func(m *membership) { m.excluded = c.excluded })
		if c.reportedBy != "" {
			h.storeStatuses(runningAt(c.reportedBy, 4).Record(taskJob))
		}
		assert.Equal(t, "the state after a report by "+c.what, h.Status(taskJob).State, c.want)
	}
}

func TestStartsAreCounted(t *testing.T) {
	for want, states := range map[string][]string{
		"0 more attempts, 1 successes, 0 failures": {store.Unassigned, store.Running, store.Paused, store.Running, store.Failed},
		"0 more attempts, 0 successes, 1 failures": {store.Failed},
		"1 more attempts, 2 successes, 0 failures": {store.Paused, store.Restarting, store.Restarting, store.Running},
	} {
		var s startups
		starting := true
		for _, state := range states {
			starting = s.observe(starting, state)
		}
		got := fmt.Sprintf("%d more attempts, %d successes, %d failures", s.attempts.Load(), s.successes.Load(), s.failures.Load())
		assert.Equal(t, fmt.Sprint("the counts after ", states), got, want)
	}
}
