// SPDX-License-Identifier: Apache-2.0

package brokers

import (
	"regexp"
	"strings"
	"testing"

	"gregor/internal/balance"
	"gregor/internal/client/observe"
)

func TestAPlanWarnsOfMaintenanceAndOtherMoves(t *testing.T) {
	for _, c := range []struct {
		request balanceRequest
		moving  int
		to      []int32
		want    string
	}{
		{balanceRequest{"drain", 1}, 0, []int32{2, 4}, "^$"},
		{balanceRequest{"drain", 1}, 0, []int32{2, 3}, "^Broker 3 is in maintenance"},
		{balanceRequest{"undrain", 3}, 0, []int32{2, 3}, "^$"},
		{balanceRequest{Mode: "replicas"}, 1, []int32{2, 4}, "change their throttle"},
		{balanceRequest{Mode: "leaders"}, 1, []int32{2, 1}, "^$"},
	} {
		var resting observe.Broker
		resting.ID, resting.Maintenance = 3, true
		s := &observe.Snapshot{Moving: c.moving, Brokers: []observe.Broker{resting}}
		plan := &balance.Plan{Moves: []balance.Move{{From: []int32{1, 2}, To: c.to}}}
		if got := strings.Join(c.request.sideEffects(s, plan), " "); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%+v: got %q, want %q", c, got, c.want)
		}
	}
}
