// SPDX-License-Identifier: Apache-2.0

package sharegroup

import (
	"maps"
	"slices"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/assign"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/rebalance"
)

// step is one decision. From its first record on, Group is a copy to which the records are applied,
// so that later parts of the decision see them while the group itself is unchanged.
type step struct {
	*Group
	now    time.Time
	result coord.Result
}

func (g *Group) begin(now time.Time) *step { return &step{Group: g, now: now} }

func (s *step) add(c record.Change) {
	if len(s.result.Records) == 0 {
		g := *s.Group
		g.members = maps.Clone(g.members)
		g.targets = maps.Clone(g.targets)
		g.current = maps.Clone(g.current)
		s.Group = &g
	}
	s.Apply(c)
	key, value := c.Encode()
	s.result.Records = append(s.result.Records, coord.Record{Key: key, Value: value})
}

// write adds a record of a member, or of the group if member is "".
func (s *step) write(member string, v record.Value) {
	s.add(record.Change{Type: v.Type(), Group: s.id, Name: member, Value: v})
}

func (s *step) erase(member string, types ...record.Type) {
	for _, t := range types {
		s.add(record.Change{Type: t, Group: s.id, Name: member})
	}
}

func (s *step) eraseMember(id string) {
	s.erase(id, record.TypeShareCurrent, record.TypeShareTarget, record.TypeShareMember)
}

// because notes a cause of a rebalance; member is "" if it is none of them.
func (s *step) because(kind rebalance.Kind, member, text string) {
	c := rebalance.Cause{Kind: kind, Member: member, Text: text}
	if m := s.members[member]; m != nil {
		c.Client, c.Host = m.ClientID, m.ClientHost
	}
	s.live.history.Because(s.now, c)
}

// raiseEpoch writes a new group epoch. An empty group has reached it at once.
func (s *step) raiseEpoch() {
	s.write("", &record.ShareGroup{Epoch: max(s.epoch, s.target.Epoch) + 1, MetadataHash: s.subscribed().Hash()})
	if !s.HasMembers() {
		s.write("", &record.ShareTargetEpoch{TargetEpoch: record.TargetEpoch{Epoch: s.epoch}})
	}
}

// subscribed returns the subscribed topics that exist, ascending by id.
func (g *Group) subscribed() (view assign.TopicView) {
	seen := map[meta.UUID]bool{}
	for _, m := range g.members {
		for _, name := range m.TopicNames {
			if t := g.image().Topic(name); t != nil && !seen[t.ID] {
				seen[t.ID] = true
				view = append(view, assign.Topic{ID: t.ID, Name: name, Partitions: int32(t.Len())})
			}
		}
	}
	slices.SortFunc(view, func(a, b assign.Topic) int { return compareIDs(a.ID, b.ID) })
	return view
}

// finish returns the decision, and reports the rebalance if that ends with it.
func (s *step) finish() coord.Result {
	if !s.live.history.Running() || s.epoch > s.target.Epoch || (s.HasMembers() && s.live.change != nil) {
		return s.result
	}
	for id := range s.members {
		if s.currentOf(id).Epoch != s.target.Epoch {
			return s.result
		}
	}
	s.result.NoteRebalance(s.id, s.live.history.End(s.now, kind, s.epoch))
	s.live.rebalances++
	return s.result
}
