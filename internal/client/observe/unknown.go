// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"slices"

	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/protocol/internaltopic"
)

// markUnknown notes the lists that may lack entries.
func (c *collector) markUnknown(s *Snapshot) {
	s.GroupsIncomplete = c.lacksCoordinator(s.Topic(internaltopic.Offsets), func(b *broker) bool { return !b.GroupsIncomplete })
	s.TransactionsIncomplete = c.lacksCoordinator(s.Topic(internaltopic.Transactions), func(b *broker) bool { return b.listed })
}

// unknown returns the questions without an answer that the judge cannot see from the other facts.
func (c *collector) unknown(s *Snapshot) (all []diagnose.Unknown) {
	add := func(aspect diagnose.Aspect, reason string) {
		all = append(all, diagnose.Unknown{Aspect: aspect, Reason: reason})
	}
	if c.quorumRefusal != nil {
		add(diagnose.OfControllers, client.ErrorText(c.quorumRefusal))
	}
	if slices.ContainsFunc(c.brokers, func(b *broker) bool { return !b.absent() && !b.Reports && b.minISRUnknown }) {
		add(diagnose.OfPartitions, "some that lack replicas may refuse acks=all: this user needs DescribeConfigs on their topics")
	}
	if s.GroupsIncomplete && !c.clusterOnly {
		add(diagnose.OfGroups, "not every coordinator could be asked")
	}
	return all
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
