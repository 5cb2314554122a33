// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/protocol/backupapi"
)

func TestBytesOfPointsAreMeasuredOrUnknown(t *testing.T) {
	t.Parallel()
	for want, upkeep := range map[string]backupapi.Upkeep{
		"another 500 B only for backup points": {Checked: time.Unix(1, 0), HeldBytes: 500},
		"unknown: it has not been measured":    {},
		"unknown: access denied":               {Checked: time.Unix(1, 0), Failure: "access denied"},
	} {
		got := heldForPoints(&backupapi.Status{Points: []backupapi.Point{{}}, Upkeep: upkeep}).String()
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
