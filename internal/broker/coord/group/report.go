// SPDX-License-Identifier: Apache-2.0

package group

import (
	"slices"
	"time"

	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/rebalance"
)

// Report returns the groups with their committed offsets, in any order.
func (s *Shard) Report(now time.Time) []activity.Group {
	all := make([]activity.Group, 0, len(s.groups))
	for id, e := range s.groups {
		if e.visible == nil {
			continue
		}
		g := activity.Group{
			ID: id, Type: e.visible.Type(), State: e.visible.StateName(), Members: e.visible.Size(), Protocol: e.visible.ProtocolType(),
			RefusedBytes: e.tooLarge.recentBytes(now),
		}
		if h, ok := e.group.(interface{ History() *rebalance.History }); ok {
			g.Rebalances = h.History().Recent(now, activity.RecentRebalances)
		}
		for topic, slots := range e.topics {
			topicID, before := idOf(s.image, topic), len(g.Commits)
			g.Commits = slices.Grow(g.Commits, len(slots))
			for partition, sl := range slots {
				if sl.committed != nil && !sl.committed.lacksStart() && sl.committed.BelongsTo(topic, topicID) {
					g.Commits = append(g.Commits, activity.Commit{
						Topic: topic, Partition: partition, Offset: sl.committed.Offset, Advanced: sl.advancedAt,
					})
				}
			}
			if len(g.Commits) > before && hasLeft(e.group, topic) {
				g.Left = append(g.Left, topic)
			}
		}
		all = append(all, g)
	}
	return all
}

// hasLeft tells whether a group has members, and is known not to consume a topic. g may be nil.
func hasLeft(g Group, topic string) bool {
	if g == nil || g.Size() == 0 {
		return false
	}
	consumes := g.ProtocolType() == "consumer" || g.Type() == "streams"
	return consumes && !g.Subscribes(topic)
}
