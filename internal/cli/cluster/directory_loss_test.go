// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"strings"
	"testing"

	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

func TestNoElectionIsSuggestedWhileADiskIsAwaited(t *testing.T) {
	t.Parallel()
	for heldBack, want := range []string{"--election-type unclean", "broker 2 waits for a log directory"} {
		broker := diagnose.Broker{ID: 2}
		broker.MissingDirs = []activity.MissingDir{{ID: "abc", HeldBack: heldBack}}
		v := &clusterView{snapshot: &observe.Snapshot{}}
		v.snapshot.Facts.Brokers = []diagnose.Broker{broker}

		reason := v.noLeaderReason(partitionView{Leader: -1, Replicas: []int32{1, 2}}, nil)
		assert.Equal(t, reason, strings.Contains(reason, want), true)
	}
}
