//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"testing"
	"time"

	"gregor/interop/fixture"
)

// TestRolling runs the Java client while three nodes are restarted in turn. With INTEROP_NODES=3 all clients
// run like that in the other tests.
func TestRolling(t *testing.T) {
	t.Parallel()
	restarts := fixture.OwnCluster(t, 3).Roll(3 * time.Second)
	runChecks(t, []fixture.Client{fixture.Java}, large, positions, groups, admin)
	if restarts() == 0 {
		t.Error("no node was restarted")
	}
}
