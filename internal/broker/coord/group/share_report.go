// SPDX-License-Identifier: Apache-2.0

package group

import (
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/meta"
	"gregor/internal/config/dlq"
)

// SharedTopic has the partitions of a topic in which a share group has a state.
type SharedTopic struct {
	Group string
	record.ShareTopic
	// IsAwaited tells that the topic's retention waits for the group.
	IsAwaited bool
	// HasLeft tells that the group has members, and that none of them subscribes to the topic.
	HasLeft bool
}

// SharedTopics returns those of all committed share groups, in any order.
func (s *Shard) SharedTopics() (all []SharedTopic) {
	for id, e := range s.groups {
		g, isShare := e.visible.(*sharegroup.Group)
		if !isShare {
			continue
		}
		for _, t := range g.Initialized() {
			all = append(all, SharedTopic{
				Group: id, ShareTopic: t, IsAwaited: s.isNamedBy(t.Name, id), HasLeft: g.HasMembers() && !g.Subscribes(t.Name),
			})
		}
	}
	return all
}

// DeadLetterTopics returns the dead-letter topic of each group that has one which exists.
func DeadLetterTopics(img *meta.Image) map[string]*meta.Topic {
	byGroup := map[string]*meta.Topic{}
	for r, settings := range img.Configs() {
		if r.Type != meta.GroupResource {
			continue
		}
		if t := img.Topic(deadLetterTopic(settings)); t != nil {
			byGroup[r.Name] = t
		}
	}
	return byGroup
}

// Redriven returns the progress of a group's redrives in each partition of a dead-letter topic. It returns nil if another shard keeps that.
func (s *Shard) Redriven(group string, t *meta.Topic) []dlq.Progress {
	id := group + dlq.RedriveSuffix
	if !s.coordinates(id) {
		return nil
	}
	all := make([]dlq.Progress, t.Len())
	for i := range all {
		if o := s.Fetch(Committed, id, t.Name, t.ID, int32(i)); o != nil {
			all[i] = dlq.ParseProgress(o.Offset, o.Metadata)
		}
	}
	return all
}
