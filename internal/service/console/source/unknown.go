// SPDX-License-Identifier: Apache-2.0

package source

import (
	"slices"

	"gregor/internal/protocol/internaltopic"
)

// markUnknown notes the lists that may lack entries.
func (c *collector) markUnknown(s *Snapshot) {
	s.GroupsIncomplete = c.lacksCoordinator(s.Topic(internaltopic.Offsets), func(b *broker) bool { return !b.GroupsIncomplete })
	s.TransactionsIncomplete = c.lacksCoordinator(s.Topic(internaltopic.Transactions), func(b *broker) bool { return b.listed })
}

// lacksCoordinator tells whether a partition of an internal topic has no leader that has answered. The topic is nil if
// it does not exist or may not be described; then every broker may be a coordinator.
func (c *collector) lacksCoordinator(t *Topic, answered func(*broker) bool) bool {
	missing := func(b *broker) bool { return b == nil || b.absent() || !answered(b) }
	if t == nil {
		return slices.ContainsFunc(c.brokers, func(b *broker) bool { return !b.Fenced && missing(b) })
	}
	return slices.ContainsFunc(t.Partitions, func(p Partition) bool { return missing(c.broker(p.Leader)) })
}
