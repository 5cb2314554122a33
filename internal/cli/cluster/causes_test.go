// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/condition"
)

func TestStatusWithPartialFailures(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_800_000_000, 0)
	for name, c := range map[string]struct {
		first             activity.Node
		outdated, healthy bool
	}{
		"no fault":       {activity.Node{}, false, true},
		"no controller":  {activity.Node{NoController: true, MetadataVersion: 9}, true, true},
		"a hanging disk": {activity.Node{Conditions: []condition.Condition{{Kind: condition.DiskHangs, Node: 1}}}, true, false},
		"a cut link":     {activity.Node{Conditions: []condition.Condition{{Kind: condition.Unreachable, Node: 1, Peer: 2}}}, true, false},
	} {
		c.first.Now = now
		brokers := []diagnose.Broker{
			{ID: 1, Address: "one", Node: c.first}, {ID: 2, Address: "two", Node: activity.Node{Now: now, MetadataVersion: 9}},
		}
		if got := mayBeOutdated(brokers); got != c.outdated || bestInformed(brokers) != "two" {
			t.Errorf("%s: outdated = %v, best = %q, want %v and two", name, got, bestInformed(brokers), c.outdated)
		}

		var r StatusReport
		r.setVerdict(diagnose.Judge(&diagnose.Facts{Brokers: brokers}, now))
		if got := r.Healthy(); got != c.healthy {
			t.Errorf("%s: healthy = %v, want %v", name, got, c.healthy)
		}
	}
}

func TestCheckFailsWithAnUnusableDisk(t *testing.T) {
	t.Parallel()
	for dir, healthy := range map[dirView]bool{
		{path: "/half-full", total: 100, avail: 50}: true,
		{path: "/full", total: 100}:                 false,
		{path: "/failed", failed: true}:             false,
	} {
		var r StatusReport
		r.setVerdict(diagnose.Judge(&diagnose.Facts{Brokers: []diagnose.Broker{{ID: 1, Disks: []diagnose.Disk{dir.facts()}}}}, time.Now()))
		if got := r.Healthy(); got != healthy {
			t.Errorf("%s: healthy = %v, want %v", dir.path, got, healthy)
		}
	}
}

func TestATimeoutNamesItsCauses(t *testing.T) {
	t.Parallel()
	verdict := diagnose.Verdict{Causes: []diagnose.Cause{{Kind: diagnose.FoundingDiffers, Title: "Two foundings"}}}
	for err, want := range map[error]bool{fmt.Errorf("list: %w", context.DeadlineExceeded): true, io.EOF: false} {
		got := explainTimeout(err, verdict)
		if !errors.Is(got, err) || strings.Contains(got.Error(), "Two foundings") != want {
			t.Errorf("%v becomes %q; the cause should be named: %v", err, got, want)
		}
	}
}

func TestATimeoutIsNotBlamedOnTheSetup(t *testing.T) {
	t.Parallel()
	verdict := diagnose.Verdict{Causes: []diagnose.Cause{diagnose.ExposedFilesCause("broker 1", "/data"), diagnose.RepairedCause("t-0")}}
	if got := explainTimeout(context.DeadlineExceeded, verdict); got.Error() != context.DeadlineExceeded.Error() {
		t.Errorf("got %q, want only the timeout", got)
	}
}
