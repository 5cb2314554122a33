// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/diagnose"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

func TestJavaJobsAreInTheMetrics(t *testing.T) {
	h, givenUp := &Herder{}, []tablesink.GivenUpTable{{Table: "a"}, {Table: "b"}}
	h.SetJavaJobs(map[plan.Job]store.Status{
		plan.ConnectorJob("c"):    {State: store.Running},
		{Connector: "c", Task: 0}: {State: store.Failed},
		{Connector: "c", Task: 1}: {State: store.Paused, Need: "UPDATE fails"},
		{Connector: "c", Task: 2}: {State: store.Running, SourceReport: tablesink.NewSourceReport(nil, tablesink.Verdict{}).WithGivenUp(givenUp)},
	})
	h.SetJavaCauses([]diagnose.Cause{diagnose.FailedJavaCause("a:1", "no heap"), diagnose.FailedJavaCause("b:1", "no heap")})
	registry := prometheus.NewRegistry()
	registry.MustRegister(h)

	var got []string
	for _, family := range assert.Must(registry.Gather()) {
		for _, m := range family.GetMetric() {
			series := family.GetName()
			for _, label := range m.GetLabel() {
				series += " " + label.GetValue()
			}
			if m.GetGauge().GetValue() > 0 && (strings.Contains(series, "fail") || strings.Contains(series, "cause")) {
				got = append(got, series)
			}
		}
	}

	want := []string{
		"gregor_connect_task_cause_active c connector_failed 0", "gregor_connect_task_cause_active c connector_needs_administrator 1",
		"gregor_connect_task_cause_active c table_given_up 2",
		"gregor_connect_worker_cause_active java_worker_failed",
		"kafka_connect_connector_task_status c failed 0",
		"kafka_connect_worker_connector_failed_task_count c",
	}
	if !slices.Equal(got, want) {
		t.Errorf("series of failures: %q, want %q", got, want)
	}
}
