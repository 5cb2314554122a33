// SPDX-License-Identifier: Apache-2.0

package consumer

import "gregor/internal/diagnose/rebalance"

// History returns the last rebalances of the group. One lasts from the first new epoch until all
// members have reached the target of the last one.
func (g *Group) History() *rebalance.History { return &g.live.history }

// because remembers why the group has a new epoch; m is the member that caused it, if any.
func (s *step) because(kind rebalance.Kind, m *Member, why string) {
	c := rebalance.Cause{Kind: kind, Text: why}
	if m != nil {
		c.Member, c.Client, c.Host = m.ID, m.ClientID, m.ClientHost
	}
	s.g.live.history.Because(s.now, c)
}

// moved remembers the partitions of a new target that the member did not have.
func (s *step) moved(m *Member, target Partitions) {
	had := s.lastTarget(m)
	for _, p := range target {
		if had.has(p) {
			continue
		}
		if t := s.g.cluster.Image.TopicByID(p.Topic); t != nil {
			s.g.live.history.Moved(t.Name, p.Index, m.ID)
		}
	}
}

// finish reports the rebalance if it ends with this step, in which a member was updated.
func (s *step) finish(m *Member) {
	g := s.g
	if !g.live.history.Running() || s.epoch != s.targetEpoch || !m.at(s.targetEpoch) {
		return
	}
	for other := range s.each {
		if other.ID != m.ID && !other.at(s.targetEpoch) {
			return
		}
	}
	g.live.rebalances++
	s.r.NoteRebalance(g.id, g.live.history.End(s.now, g.Type(), s.epoch))
}

// Rebalances returns how many rebalances have ended since the last call.
func (g *Group) Rebalances() int64 {
	n := g.live.rebalances
	g.live.rebalances = 0
	return n
}
