// SPDX-License-Identifier: Apache-2.0

package cluster

import (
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
		v := newClusterView()
		v.Brokers = []brokerView{{ID: 1}, {ID: 2}}
		v.reports = map[int32]diagnose.Broker{
			1: {Address: "one", Node: c.first},
			2: {Address: "two", Node: activity.Node{Now: now, MetadataVersion: 9}},
		}
		if got := v.mayBeOutdated(); got != c.outdated || v.bestInformed() != "two" {
			t.Errorf("%s: outdated = %v, best = %q, want %v and two", name, got, v.bestInformed(), c.outdated)
		}

		r := v.report(nil)
		r.Causes = v.causes(&r, now)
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
		v := newClusterView()
		v.Brokers = []brokerView{{ID: 1}}
		v.dirs = map[int32][]dirView{1: {dir}}

		r := v.report(nil)
		r.Causes = v.causes(&r, time.Now())
		if got := r.Healthy(); got != healthy {
			t.Errorf("%s: healthy = %v, want %v", dir.path, got, healthy)
		}
	}
}
