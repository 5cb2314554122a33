// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"fmt"
	"testing"

	"gregor/internal/base/release"
)

func TestEachReleaseUpToTheRunningOneNamesABehaviour(t *testing.T) {
	want := map[string]Behaviour{
		"0.2": release.Behaviour02, "0.3": release.Behaviour03, "0.4": release.Behaviour04,
		"0.5": release.Behaviour04, "0.11": release.Behaviour04, "0.12": release.Behaviour012,
		fmt.Sprint("0.", release.Minor()):   LatestBehaviour(),
		fmt.Sprint("0.", release.Minor()+1): Unversioned,
	}
	want[" 0.6 "] = release.Behaviour04 // Spaces around a value are ignored.
	for _, other := range []string{"", "0.1", "0.0", "0.", "0.04", "0.+4", "0.40", "0.4.0", "4", "1.4", "unknown"} {
		want[other] = Unversioned
	}

	for value, behaviour := range want {
		if got := (Config{BehaviourProperty: value}).Behaviour(); got != behaviour {
			t.Errorf("%s=%q has the behaviour %d, want %d", BehaviourProperty, value, got, behaviour)
		}
	}
}
