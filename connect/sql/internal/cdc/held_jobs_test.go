// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/connect/sql/internal/cdc/offset"
	"gregor/connect/tasktest"
	"gregor/internal/testing/assert"
)

func newJobs(t *testing.T, jobs ...offset.Job) *incremental {
	c := captureOf(&options{statusInterval: time.Minute}, definition{})
	c.status, c.feedback = &status{task: tasktest.New(t)}, &feedback{}
	c.backlog, c.skipped = &offset.Incremental{Jobs: jobs}, &skippedTopics{}
	c.ExactCopy = true
	i := c.newIncremental()
	i.alarm.Stop()
	return i
}

func TestNoJobWaitsTwiceForTheSameWriter(t *testing.T) {
	i := newJobs(t, offset.Job{Table: "a"}, offset.Job{Table: "b"})
	for _, step := range []struct {
		writer, wantFirst    string
		waited, wantPatience time.Duration
	}{
		{"1", "a", 0, time.Minute}, {"1", "b", time.Hour, 2 * time.Minute}, {"2", "a", time.Hour, 4 * time.Minute},
		{"1", "b", 0, 4 * time.Minute}, {"3", "b", 0, 4 * time.Minute},
	} {
		i.reading, i.heldSince = &reading{writers: []string{step.writer}}, time.Now().Add(-step.waited)
		i.awaitWriters(i.backlog.Jobs[0].Table)
		assert.Equal(t, fmt.Sprint("the first job after ", step), i.backlog.Jobs[0].Table, step.wantFirst)
		assert.Equal(t, fmt.Sprint("the patience after ", step), i.patience, step.wantPatience)
	}
}

func TestATableIsNamedIfItsSnapshotHasWaitedForLong(t *testing.T) {
	for name, test := range map[string]struct {
		held              heldJob
		isUnread, isNamed bool
	}{
		"a long wait":            {heldJob{cause: "1.1", since: time.Now().Add(-time.Hour)}, true, true},
		"a short wait":           {heldJob{cause: "1.1", since: time.Now()}, true, false},
		"the wait of an old job": {heldJob{cause: "1.0", since: time.Now().Add(-time.Hour)}, true, false},
		"a copy that is whole":   {heldJob{cause: "1.1", since: time.Now().Add(-time.Hour)}, false, false},
	} {
		i := newJobs(t, offset.Job{Table: "public.a", Cause: "1.1"})
		i.change("public.a", tableState{stored: &definition{OID: 1, Unread: test.isUnread}, held: &test.held})
		i.reading = &reading{table: table{Schema: "public", Name: "a"}}
		i.retryLater("a lock")
		assert.Equal(t, name, strings.Contains(i.copyFacts("public.a", "a").givenUpReason, "held up by a lock"), test.isNamed)
	}
}
