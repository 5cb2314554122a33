// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

func TestFailedConnectors(t *testing.T) {
	twoTasks := store.Connector{Tasks: make([]map[string]string, 2)}
	configs := store.Snapshot{Connectors: map[string]store.Connector{"itself": twoTasks, "task": twoTasks, "shrunk": twoTasks}}
	failed := store.Status{State: store.Failed, WorkerID: "w:8083", Trace: "the password hunter2 is wrong"}
	statuses := store.StatusSnapshot{Jobs: map[plan.Job]store.Status{
		plan.ConnectorJob("itself"):    failed,
		{Connector: "itself", Task: 0}: failed,
		{Connector: "task", Task: 0}:   {State: store.Running},
		{Connector: "task", Task: 1}:   failed,
		{Connector: "shrunk", Task: 2}: failed,
		plan.ConnectorJob("deleted"):   failed,
	}}

	var got strings.Builder
	for _, f := range judgeConnectors(configs, statuses) {
		fmt.Fprintf(&got, "%s: %s: %s\n", f.State, f.Check, f.Found)
	}

	want := "warning: connector itself: the connector has failed on w:8083\nwarning: connector task: task 1 has failed on w:8083\n"
	assert.Equal(t, "findings", got.String(), want)
}

func TestConnectClusterWithoutKnownTopicsIsUnknown(t *testing.T) {
	assert.Equal(t, "findings if all were checked", len(uncheckedConnectClusters(2, 2)), 0)

	got := uncheckedConnectClusters(3, 2)
	if len(got) != 1 || !got[0].Unknown || !strings.Contains(got[0].Found, "1 of 3") {
		t.Errorf("got %+v, want 1 of 3 as unknown", got)
	}
}

// TestTheBacklogOfTablesReachesDoctor follows it from the task's report through the record in the status topic.
func TestTheBacklogOfTablesReachesDoctor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ok, unknown = "ok  tables of connector lake: 20s ago, ", "warning  tables of connector lake: unknown: task 1 has not reported recently whether its tables are up to date"
		const late = "warning connector_behind connector lake: The oldest record that task 1 has not written to its table is 7m0s old."
		for _, c := range []struct {
			state         tablesink.State
			age, reported time.Duration
			want          string
		}{
			{tablesink.Complete, 0, 20 * time.Second, ok + "they had all records; " + tablesink.UncomparedNote},
			{tablesink.Pending, time.Minute, 20 * time.Second, ok + "the oldest record that was not in its table was 40s old"},
			{tablesink.Late, 7 * time.Minute, 20 * time.Second, late},
			{tablesink.Expiring, 7 * time.Minute, 0, late + " Retention will soon delete it; raise the topic's retention.ms."},
			{tablesink.Unknown, 0, 0, unknown},
			{tablesink.Complete, 0, 4 * time.Minute, unknown},
		} {
			complete, other := store.Status{State: store.Running}, store.Status{State: store.Running}
			complete.SetBacklog(tablesink.Backlog{State: tablesink.Complete}, time.Now())
			other.SetBacklog(tablesink.Backlog{State: c.state, Oldest: time.Now().Add(-c.age)}, time.Now().Add(-c.reported))
			statuses := store.NewStatuses(slog.New(slog.DiscardHandler))
			statuses.Apply([]store.Record{
				complete.Record(plan.Job{Connector: "lake", Task: 0}), other.Record(plan.Job{Connector: "lake", Task: 1}),
			})
			configs := store.Snapshot{Connectors: map[string]store.Connector{"lake": {Tasks: make([]map[string]string, 2)}}}

			var got []string
			for _, f := range judgeConnectors(configs, statuses.Load()) {
				got = append(got, fmt.Sprintf("%s %s %s: %s", f.State, f.Kind, f.Check, f.Found))
			}
			assert.Equal(t, fmt.Sprintf("state %d, reported %v ago", c.state, c.reported), got, []string{c.want})
		}
	})
}

func TestATableWithSkippedRecordsIsNotCalledComplete(t *testing.T) {
	var before, after store.Status
	now := time.Now()
	before.SetBacklog(tablesink.Backlog{State: tablesink.Complete}, now)
	after.SetBacklog(tablesink.Backlog{State: tablesink.Complete, HasSkipped: true}, now)

	f := tablesFinding("lake", []store.BacklogSample{after.Backlog.Following(before.Backlog)}, now)
	assert.Equal(t, "finding", f.Found, "0s ago, no record was waiting; a table lacks bad records that were skipped, as errors.tolerance allows")
}

func TestATableWithAGapIsNotCalledComplete(t *testing.T) {
	var before, after store.Status
	now := time.Now()
	before.SetBacklog(tablesink.Backlog{State: tablesink.Complete}, now)
	after.SetBacklog(tablesink.Backlog{State: tablesink.Complete, HasGap: true}, now)

	if f := tablesFinding("lake", []store.BacklogSample{after.Backlog.Following(before.Backlog)}, now); f.State != stateWarning {
		t.Errorf("the finding is %+v, want a warning of the gap", f)
	}
}

func TestATableWithoutASnapshotIsNotCalledComplete(t *testing.T) {
	var before, after store.Status
	now, names := time.Now(), tablesink.TableNames{WithoutSnapshot: "a.b"}
	before.SetBacklog(tablesink.Backlog{State: tablesink.Complete}, now)
	after.SetBacklog(tablesink.Backlog{State: tablesink.Complete, Names: names}, now)

	f := tablesFinding("lake", []store.BacklogSample{after.Backlog.Following(before.Backlog)}, now)
	assert.Equal(t, "finding", f.Found, "0s ago, no record was waiting; "+names.SnapshotNote())
}

func TestADoubtOfASourceIsAWarning(t *testing.T) {
	for reason, want := range map[string]string{
		"": stateOK, tablesink.NoSnapshotReason: stateOK, "the source connector shop has failed": stateWarning,
	} {
		now, names := time.Now(), tablesink.TableNames{WithoutSnapshot: "a.b", DoubtReason: reason}
		f := tablesFinding("lake", []store.BacklogSample{{At: now.UnixMilli(), TableNames: names}}, now)
		assert.Equal(t, "the state for "+reason, f.State, want)
		assert.Equal(t, "unknown for "+reason, f.Unknown, want == stateWarning)
	}
}

func TestDoctorNamesTheTablesThatASourceHasGivenUp(t *testing.T) {
	configs := store.Snapshot{Connectors: map[string]store.Connector{"shop": {Tasks: make([]map[string]string, 1)}}}
	const title = "warning: Connector shop no longer copies all tables. "
	for count, want := range map[int]string{
		1: title + "The reason: table 0.: copy it", 150: title + "The source has given up 150 tables in all.: gregor connect status shop",
	} {
		var tables []tablesink.GivenUpTable
		for i := range count {
			tables = append(tables, tablesink.GivenUpTable{Reason: fmt.Sprint("table ", i), Remedy: "copy it"})
		}
		status := store.Status{State: store.Running, SourceReport: tablesink.NewSourceReport(nil, tablesink.Verdict{}).WithGivenUp(tables)}

		last := ""
		for _, f := range judgeConnectors(configs, store.StatusSnapshot{Jobs: map[plan.Job]store.Status{{Connector: "shop"}: status}}) {
			last = fmt.Sprintf("%s: %s: %s", f.State, f.Found, f.Do)
		}
		assert.Equal(t, "the last finding", last, want)
	}
}
