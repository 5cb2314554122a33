// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"strings"
	"testing"

	"gregor/internal/broker/storage"
	"gregor/internal/diagnose/activity"
)

func TestFindingsOfJournals(t *testing.T) {
	t.Parallel()
	running := func(d activity.JournalDisk) Finding { return journalDiskFinding("", d) }
	stopped := func(j storage.BoundJournal) Finding { return boundJournalFinding("", "/data", j) }
	for _, c := range []struct {
		got         Finding
		state, text string
	}{
		{running(activity.JournalDisk{Total: 1000, Free: 10, Wanted: 10}), stateOK, "free"},
		{running(activity.JournalDisk{Total: 1000, Free: 9, Wanted: 10}), stateWarning, "slower"},
		{running(activity.JournalDisk{Total: 1000, Free: 900, SharesDataDisk: true}), stateWarning, "same file system"},
		{running(activity.JournalDisk{}), stateWarning, "unknown"},
		{stopped(storage.BoundJournal{Path: "/journal"}), stateOK, "replays /journal"},
		{stopped(storage.BoundJournal{Problem: "missing"}), stateProblem, "accept-journal-loss /data"},
		{stopped(storage.BoundJournal{Problem: "missing", LossAccepted: true}), stateWarning, "accepted"},
	} {
		if c.got.State != c.state || !strings.Contains(c.got.Found+c.got.Do, c.text) {
			t.Errorf("%+v, want %s with %q", c.got, c.state, c.text)
		}
	}
}
