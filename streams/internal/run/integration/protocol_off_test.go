// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"testing"

	"gregor/streams"
)

func TestClassicGroupWhereStreamsGroupsAreTurnedOff(t *testing.T) {
	f := newFixture(t, "group.coordinator.rebalance.protocols=classic,consumer")
	f.sendWords()
	f.countWords(streams.Config{})
	f.expectCounts(false)
	f.awaitLog("classic=true")
}
