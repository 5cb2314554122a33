// SPDX-License-Identifier: Apache-2.0

package consumer

import (
	"slices"

	"gregor/internal/broker/coord/group/assign"
)

// computeTargets has the assignor distribute the partitions of all subscribed topics. last is what a
// member was to have before.
func (g *Group) computeTargets(assignor string, members []*Member, last func(*Member) Partitions) []Partitions {
	spec := assign.Spec{Assignor: assignor, Members: make([]assign.Member, len(members))}
	for i, m := range members {
		spec.Members[i] = assign.Member{ID: m.ID, InstanceID: deref(m.Instance), Topics: g.topicsOf(m), Target: forAssignor(last(m))}
	}
	targets := make([]Partitions, len(members))
	for i, list := range assign.Assign(spec, g.cluster.view(subscriptions(members, g.patterns))) {
		for _, t := range list {
			for _, p := range t.Partitions {
				targets[i] = append(targets[i], Partition{Topic: t.TopicID, Index: p})
			}
		}
	}
	return targets
}

// topicsOf returns the names of the topics to which a member subscribes, by name or by pattern.
func (g *Group) topicsOf(m *Member) []string {
	p := g.patterns[m.pattern()]
	switch {
	case p == nil:
		return m.Topics
	case len(m.Topics) == 0:
		return p.Topics
	}
	return sortedNames(slices.Concat(m.Topics, p.Topics))
}

func forAssignor(ps Partitions) []assign.Partitions {
	var all []assign.Partitions
	ps.byTopic(func(topic [16]byte, indexes []int32) {
		all = append(all, assign.Partitions{TopicID: topic, Partitions: indexes})
	})
	return all
}
