// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/storage"
	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

func TestFindingsOfJournals(t *testing.T) {
	t.Parallel()
	running := func(d activity.JournalDisk) Finding { return journalDiskFinding("", 1, d) }
	stopped := func(j storage.BoundJournal) Finding { return boundJournalFinding("", "/data", j) }
	for _, c := range []struct {
		got         Finding
		state, text string
	}{
		{running(activity.JournalDisk{Total: 1000, Free: 10, Wanted: 10}), stateOK, "free"},
		{running(activity.JournalDisk{Total: 1000, Free: 9, Wanted: 10}), stateWarning, "slower"},
		{running(activity.JournalDisk{Total: 1000, Free: 900, SharesDataDisk: true}), stateWarning, "same file system"},
		{running(activity.JournalDisk{Total: 1000, Free: 900, InMemory: true}), stateWarning, "RAM disk"},
		{running(activity.JournalDisk{InMemory: true}), stateWarning, "RAM disk"}, // ramfs has no size.
		{running(activity.JournalDisk{Total: 1000, Free: 900, NoInodes: true}), stateWarning, "inodes"},
		{running(activity.JournalDisk{}), stateWarning, "unknown"},
		{stopped(storage.BoundJournal{Path: "/journal"}), stateOK, "replays /journal"},
		{stopped(storage.BoundJournal{Problem: "missing"}), stateProblem, "accept-journal-loss /data"},
		{stopped(storage.BoundJournal{Problem: "newer", LogDirAtFault: true}), stateProblem, "current data disk"},
		{stopped(storage.BoundJournal{Problem: "missing", LossAccepted: true}), stateWarning, "accepted"},
	} {
		if c.got.State != c.state || !strings.Contains(c.got.Found+c.got.Do, c.text) {
			t.Errorf("%+v, want %s with %q", c.got, c.state, c.text)
		}
	}
}

// logDirsRefusal is a broker that answers DescribeLogDirs with this error code.
type logDirsRefusal int16

func (code logDirsRefusal) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	return &kmsg.DescribeLogDirsResponse{ErrorCode: int16(code)}, nil
}

func TestAUserWithFewRightsIsNotWarnedOfJournalDisks(t *testing.T) {
	t.Parallel()
	for err, want := range map[*kerr.Error]int{kerr.ClusterAuthorizationFailed: 0, kerr.UnknownServerError: 1} {
		assert.Equal(t, "findings after "+err.Message, len(askJournalDisks(t.Context(), 1, logDirsRefusal(err.Code))), want)
	}
}
