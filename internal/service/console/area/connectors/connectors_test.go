// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/service/connect/rest"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

func TestTheLabelOfATaskWithTables(t *testing.T) {
	unknown := tablesink.TableNames{WithoutSnapshot: "default.t"}
	for label, c := range map[string]struct {
		state    string
		progress rest.Progress
	}{
		"Running":              {"RUNNING", rest.Progress{}},
		"Completeness unknown": {"RUNNING", rest.Progress{TableNames: unknown}},
		"Skipped records":      {"RUNNING", rest.Progress{HasSkipped: true}},
		"Table has a gap":      {"RUNNING", rest.Progress{TableNames: unknown, HasGap: true}},
		"Table not copied":     {"RUNNING", rest.Progress{GivenUp: []tablesink.GivenUpTable{{Table: "t"}}, HasSkipped: true}},
		"Behind":               {"RUNNING", rest.Progress{TableNames: unknown, Behind: true, PendingAgeMs: new(int64(1))}},
		"Failed":               {"FAILED", rest.Progress{TableNames: unknown}},
	} {
		c.progress.HasTables = true
		var s rest.JobStatus
		s.State, s.Progress = c.state, &c.progress
		assert.Equal(t, "label", connectorJobOf("task 0", s).State, label)

		running := rest.JobStatus{State: "RUNNING"}
		row := connectorRowOf(rest.ConnectorStatus{Connector: running, Tasks: []rest.JobStatus{running, s, running}})
		counted := map[string]string{"Behind": "1 task behind", "Failed": "1 task failed"}
		assert.Equal(t, "label of the connector", row.State, cmp.Or(counted[label], label))
		assert.Equal(t, "the green dot beside "+label, row.Severity == "", label == "Running")
	}
}

func TestTheWarningOfAConnectorStandsBesideItsState(t *testing.T) {
	s := rest.JobStatus{Warning: "the offsets may expire"}
	assert.Equal(t, "the text beside the state", connectorJobOf("connector", s).Waiting, s.Warning)
}

func TestTheFaultsOfTablesAreCauses(t *testing.T) {
	progress := &rest.Progress{
		HasGap: true, GivenUp: []tablesink.GivenUpTable{{Table: "t", Reason: "it has no key", Remedy: "add one"}},
		Overflow: tablesink.Overflows{{Topic: "buys", Field: "price", Values: 3, LastMillis: time.Now().UnixMilli()}},
	}
	for state, want := range map[string][]diagnose.Kind{
		"RUNNING": {diagnose.TableGivenUp, diagnose.TableGap, diagnose.TableOverflow}, "FAILED": {diagnose.ConnectorFailed},
	} {
		row := connectorRowOf(rest.ConnectorStatus{Name: "lake", Tasks: []rest.JobStatus{{State: state, Progress: progress}}})
		var got []diagnose.Kind
		for _, c := range causesOf([]connectorRow{row}, "") {
			got = append(got, c.Kind)
			assert.Equal(t, "page of "+string(c.Kind), c.Affects[0].Path, []string{"connectors", "lake"})
		}
		assert.Equal(t, "causes of a task that is "+state, got, want)
	}
}

func TestATaskNamesItsGapAndCountsSkippedRecords(t *testing.T) {
	progress := &rest.Progress{HasTables: true, HasGap: true, Skipped: 7, Need: "grant ALTER on orders"}
	progress.WithGap = "shop.orders"
	j := connectorJobOf("Task 0", rest.JobStatus{State: "RUNNING", Progress: progress})
	if len(j.Notes) != 2 || !strings.Contains(j.Notes[0], "shop.orders") || j.Notes[1] != progress.Need || j.Skipped != 7 {
		t.Errorf("got the notes %q and %d skipped records, want the table, the need and 7", j.Notes, j.Skipped)
	}
	if j.fact.Need != progress.Need {
		t.Errorf("the fact has the need %q, want %q", j.fact.Need, progress.Need)
	}
}

func TestSkippedRecordsAreNamedBesideAGapAfterARestart(t *testing.T) {
	progress := &rest.Progress{HasTables: true, HasGap: true, HasSkipped: true}
	j := connectorJobOf("Task 0", rest.JobStatus{State: "RUNNING", Progress: progress})
	assert.Equal(t, "the notes", j.Notes, []string{progress.GapNote(), "a table lacks bad records that were skipped"})
}
