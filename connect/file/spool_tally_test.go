// SPDX-License-Identifier: Apache-2.0

package file

import (
	"os"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

const withDeadLetters = "errors.deadletterqueue.topic.name=dead"

func newTolerantSpool(t *testing.T, plugin string, settings ...string) *spool {
	s := newSpool(t, plugin, append([]string{"errors.tolerance=all", "cleanup.policy=DELETE"}, settings...)...)
	s.rt.Tolerant = true
	return s
}

func TestSpoolTitlesAreNotTolerated(t *testing.T) {
	s := newTolerantSpool(t, "csv-source")
	s.append("in/a", "Sales\nMarch\nid,name\n1,x\n2,y\nEnd of report\n")
	s.expectError(s.drain(), "csv.skip.lines=2")
	s.expectStored()
	s.expectFiles("failed/a")

	assert.NoError(s.t, os.Rename(s.path("failed/a"), s.path("in/a")))
	assert.NoError(s.t, s.restart("csv.skip.lines=2"))
	s.expect(`{"id":"1","name":"x"}`, `{"id":"2","name":"y"}`)
}

func TestSpoolFilesWithSkippedRows(t *testing.T) {
	const allBad, oneBad = "1\n2\n", "{}\n2\n"
	for name, c := range map[string]struct{ settings, text, want string }{
		"no good row":                    {"", allBad, "failed/a"},
		"no good row, moved":             {"cleanup.policy=MOVE " + withDeadLetters, allBad, "failed/a"},
		"no good row, left":              {"cleanup.policy=NONE", allBad, "in/a"},
		"no row":                         {"", "[]", ""},
		"no bad row":                     {"", "{}", ""},
		"the only copy of a row":         {"", oneBad, "failed/a"},
		"a row in the dead-letter topic": {withDeadLetters, oneBad, ""},
		"a row in finished.path":         {"cleanup.policy=MOVE", oneBad, "done/a"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTolerantSpool(t, "json-source", strings.Fields(c.settings)...)
			s.append("in/a", c.text)
			assert.NoError(s.t, s.drain())
			s.expectFiles(strings.Fields(c.want)...)

			wantFailed := c.want == "failed/a" || c.want == "in/a"
			if failed := s.rt.Counter("failed_files") == 1; failed != wantFailed {
				t.Errorf("the file counts as failed: %t, want %t", failed, wantFailed)
			}
			if status := s.rt.WaitingFor(); strings.Contains(status, "skipped") != wantFailed {
				t.Errorf("the status is %q, want skipped rows in it: %t", status, wantFailed)
			}
		})
	}
}

func TestSpoolSkippedRowsAcrossARestart(t *testing.T) {
	// The second file has no bad row, but a transform may have failed on one before the restart.
	for _, text := range []string{"1\n2\n", "{}\n{}\n"} {
		for reads := 1; reads <= 3; reads++ {
			s := newTolerantSpool(t, "json-source", "batch.size=1")
			s.append("in/a", text)
			for range reads {
				s.readAndCommit()
			}

			assert.NoError(s.t, s.restart())
			assert.NoError(s.t, s.drain())
			s.expectFiles("failed/a")
			s.expectOffsets(0)
		}
	}
}

type skippingTask struct {
	connect.Task
	skipped int64
}

func (t *skippingTask) SkippedRecords() int64 { return t.skipped }

func TestSpoolRecordsThatTheRuntimeDrops(t *testing.T) {
	for name, c := range map[string]struct {
		dropped, skipped int64
		settings, want   string
	}{
		"all are skipped":  {2, 2, "", "failed/a"},
		"all are filtered": {2, 0, "", ""},
		"one is skipped":   {1, 1, "", "failed/a"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTolerantSpool(t, "line-delimited-source", strings.Fields(c.settings)...)
			runtime := &skippingTask{s.rt, 7}
			s.task.task = runtime
			s.append("in/a", "1\n2\n")
			records := s.readAndCommit()

			for i := range c.dropped {
				records[i].Offset = -1
			}
			runtime.skipped += c.skipped
			assert.NoError(s.t, s.task.Acked(t.Context(), records))
			s.expectFiles(strings.Fields(c.want)...)
		})
	}
}
