// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"testing"

	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/diagnosis"
	"gregor/internal/service/console/view"
	"gregor/internal/testing/assert"
)

func TestTooLargeOutranksTheRebalancesThatItCauses(t *testing.T) {
	g := &observe.Group{Group: diagnose.Group{Members: 1000, Rebalances: 99, RefusedBytes: 1_500_000}}
	health := groupHealth(g, diagnosis.Rebalancing, true, func(string) bool { return true })
	assert.Equal(t, "health", health, view.HealthOf(diagnose.Problem, "Too large"))
}
