// SPDX-License-Identifier: Apache-2.0

package view

import (
	"testing"

	"gregor/internal/diagnose"
)

func TestUrgencyOrdersSeverities(t *testing.T) {
	for severity, want := range map[diagnose.Severity]int{Idle: 0, "": 1, diagnose.Warning: 2, diagnose.Problem: 3} {
		if got := HealthOf(severity, "state").Urgency; got != want {
			t.Errorf("the urgency of %q is %d, want %d", severity, got, want)
		}
	}
}

func TestPinnedNames(t *testing.T) {
	isPinned := ListFilter{Pinned: []string{"c", "a", "c"}}.IsPinned()
	if got := CountOf([]string{"a", "b", "c", ""}, isPinned); got != 2 {
		t.Errorf("%d names are pinned, want a and c", got)
	}
}

func TestTagLeavesAFieldOut(t *testing.T) {
	row := struct {
		Name   string
		Hidden bool `view:"-"`
	}{"a", true}
	if got, want := asJSON(Tree(row)), `{"name":"a"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
