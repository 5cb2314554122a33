// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/diagnose/activity"
)

func TestElectionRemedyHasACompleteCommand(t *testing.T) {
	t.Parallel()
	const command = "gregor kafka-leader-election --bootstrap-server node1:9092 --election-type unclean --topic orders --partition 4"
	for _, awaited := range [][]int32{nil, {2}, {2, 3}} {
		b := Broker{ID: 1, Address: "node1:9092", Responds: true}
		b.Now = time.Unix(1, 0)
		b.Elections = []activity.Election{{Topic: "orders", Partitions: 2, First: 4, Candidate: 1, Awaited: awaited}}

		causes := (&Facts{Brokers: []Broker{b}}).electionCauses()
		if len(causes) != 1 || !strings.Contains(causes[0].Detail.String(), command+" ") {
			t.Errorf("while %v are awaited: %v, want one cause with the command %q", awaited, causes, command)
		}
	}
}
