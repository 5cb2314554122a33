// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import "testing"

// TestProceduresFindAStuckMove moves a replica to a running broker that cannot fetch. It takes the two minutes for which a move may
// copy nothing.
func TestProceduresFindAStuckMove(t *testing.T) {
	if onlyRequiredProcedures() {
		t.Skip("it is not required of every change")
	}

	procedure{steps: []step{
		acted(addFourthBroker),
		acted(func(r *rehearsal) {
			r.site.holdCopies(4)
			r.moveReplicas(`{"topic":"orders","partition":2,"replicas":[3,1,4]}`)
		}),
		checked("gregor cluster status --check --json || true", "no records of orders-2 from broker 3"), checked("! gregor cluster status --check", ""),
		checked("gregor doctor || true", "Reassignments to broker 4 do not advance"),
		acted(func(r *rehearsal) { r.site.releaseCopies(4) }),
	}}.rehearse(t, readGuide(t), false)
}
