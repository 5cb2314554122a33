// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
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
