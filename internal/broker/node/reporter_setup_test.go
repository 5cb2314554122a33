// SPDX-License-Identifier: Apache-2.0

package node

import (
	"slices"
	"testing"

	"gregor/internal/diagnose"
)

func TestInternalTopicsThatCannotBeCreatedAreCauses(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1)
	v.more = []string{
		"offsets.topic.replication.factor=3", "transaction.state.log.replication.factor=1", "share.coordinator.state.topic.replication.factor=3",
	}
	defer v.close()
	v.startAllWhole()
	v.await("a broker", func(n *Node) bool { return inService(n) == 1 })

	v.await("the cause for the offsets alone", func(n *Node) bool {
		n.health.reporter.SampleSetup()
		causes := n.health.reporter.Causes()
		blocked := slices.DeleteFunc(causes, func(c diagnose.Cause) bool { return c.Kind != diagnose.InternalTopicBlocked })
		return len(blocked) == 1 && blocked[0].Subject == "__consumer_offsets"
	})
}
