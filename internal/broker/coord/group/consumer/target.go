// SPDX-License-Identifier: Apache-2.0

package consumer

import "time"

// preferredAssignor returns the assignor that most members ask for; the default if none asks. Of
// several with equally many the first of group.consumer.assignors counts.
func (g *Group) preferredAssignor(members []*Member) string {
	votes := map[string]int{}
	for _, m := range members {
		if m.Assignor != nil {
			votes[*m.Assignor]++
		}
	}
	best := g.cfg.Assignors[0]
	for _, a := range g.cfg.Assignors {
		if votes[a] > votes[best] {
			best = a
		}
	}
	return best
}

// mayAssign tells whether enough time has passed since the last target was computed. If the clock
// went back, it has.
func (s *step) mayAssign() bool {
	if s.g.targetAt == 0 {
		return true
	}
	since := time.Duration(s.now.UnixMilli()-s.g.targetAt) * time.Millisecond
	return since < 0 || since >= s.g.intervals().Assignment
}

// assign computes a new target if there is a newer epoch, and writes what differs from the last one.
func (s *step) assign() {
	g := s.g
	if s.epoch <= g.targetEpoch || !s.mayAssign() {
		return
	}
	members := s.members()
	targets := g.computeTargets(g.preferredAssignor(members), members, s.lastTarget)
	s.targets = make(map[string]Partitions, len(members))
	for i, m := range members {
		s.targets[m.ID] = targets[i]
		if old, known := g.targets[m.ID]; !known || !samePartitions(old, targets[i]) {
			s.write(g.targetRecord(m.ID, targets[i]))
		}
		s.moved(m, targets[i])
	}
	s.targetEpoch = s.epoch
	s.write(g.targetEpochRecord(s.epoch, s.now.UnixMilli()))
}

// lastTarget is what a member was to have before this step. A static member that returns has the
// target of its predecessor.
func (s *step) lastTarget(m *Member) Partitions {
	if old := s.g.staticMember(m.Instance); old != nil {
		return s.g.targets[old.ID]
	}
	return s.g.targets[m.ID]
}

// targetOf is what a member is to have after this step.
func (s *step) targetOf(m *Member) Partitions {
	if s.targets != nil {
		return s.targets[m.ID]
	}
	return s.lastTarget(m)
}
