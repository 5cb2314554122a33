// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestCoordinators(t *testing.T) {
	t.Parallel()
	var now []Coordinator
	reg := prometheus.NewRegistry()
	reg.MustRegister(NewCoordinators(func() []Coordinator { return now }))
	if got := text(t, reg); got != "" {
		t.Errorf("all is well: %s", got)
	}
	now = []Coordinator{{Topic: "__consumer_offsets", Partition: 7, Lost: 2}, {Topic: "__transaction_state", Partition: 1, Failing: true}}
	got := text(t, reg)
	for _, want := range []string{
		`gregor_coordinator_lost_records{partition="7",topic="__consumer_offsets"} 2`,
		`gregor_coordinator_load_failing{partition="1",topic="__transaction_state"} 1`,
	} {
		if !strings.Contains(got, want+"\n") || strings.Count(got, "{") != 2 {
			t.Errorf("%s lacks %s", got, want)
		}
	}
}
