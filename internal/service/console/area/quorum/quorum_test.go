// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
)

func TestOnlyAControllerCanBePromoted(t *testing.T) {
	s := &observe.Snapshot{Brokers: []observe.Broker{{Reports: true}}, Facts: diagnose.Facts{Quorum: diagnose.Quorum{
		Voters: []diagnose.Replica{{ID: 1}}, Observers: []diagnose.Replica{{ID: 2}, {ID: 3}}, Controllers: []int32{1, 2},
	}}}
	for node, want := range map[int32]string{1: "not an observer", 2: "<nil>", 3: "a broker cannot vote"} {
		if got := fmt.Sprint(checkPromotable(s, node)); !strings.Contains(got, want) {
			t.Errorf("node %d: got %q, want %q", node, got, want)
		}
	}
}
