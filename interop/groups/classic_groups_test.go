//go:build interop

// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"testing"

	"gregor/interop/fixture"
)

func TestGroups(t *testing.T) {
	t.Parallel()
	fixture.UseBrokers(t)
	fixture.GroupLives(t, fixture.Clients())
}
