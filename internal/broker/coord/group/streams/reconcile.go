// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"maps"
)

// reconcile moves a member towards its target. It first gives back what it is not to have, and gets
// the new epoch and new tasks when it has reported that. owned is nil without a report.
// Source: CurrentAssignmentBuilder.java.
func (s *step) reconcile(m *member, owned tasks) {
	if m.at(s.targetEpoch) || (m.state == unrevoked && !released(m.revoking, owned)) {
		return
	}
	target := s.targets[m.id]
	next := current{epoch: m.epoch, previous: m.epoch, state: unrevoked}
	next.assigned, next.revoking = split(m.assigned, target)
	if released(next.revoking, owned) {
		next.epoch, next.state, next.revoking = s.targetEpoch, stable, nil
		s.acquire(m, &next, target)
	} else if m.state == unrevoked {
		next.epoch++ // it has completed one revocation, and a newer target needs another
	}
	if next.epoch == m.epoch && next.state == m.state && next.assigned.sameRoles(m.assigned) {
		return
	}
	s.writeCurrent(m.id, next)
	if next.state == unrevoked {
		s.live.awaitRevocation(s.now, m)
	}
}

// split divides a member's tasks into those that it keeps and those that it must give back. A task that
// only changes its role is kept, so that the client need not close its stores.
func split(assigned, target tasks) (kept, revoking tasks) {
	kept, revoking = tasks{}, tasks{}
	for t, h := range assigned {
		switch want, ok := target[t]; {
		case !ok:
			revoking[t] = h
		case want.role == active: // a copy stays one until the task is free
			kept[t] = h
		case h.role == active:
			kept[t], revoking[t] = want, h
		default:
			kept[t] = want
		}
	}
	return kept, revoking
}

// released tells whether a client is known to have given back the tasks.
func released(revoking, owned tasks) bool {
	for t, h := range revoking {
		if owned == nil || owned.hasAs(t, active) || (h.role != active && owned.has(t)) {
			return false
		}
	}
	return true
}

// acquire adds those tasks of the target that are free.
func (s *step) acquire(m *member, next *current, target tasks) {
	wanted := maps.Clone(target)
	maps.DeleteFunc(wanted, func(t task, h holding) bool { return next.assigned.hasAs(t, h.role) })
	free := s.free(m, wanted)
	if len(free) < len(wanted) {
		next.state = unreleased
	}
	for t, h := range free {
		if h.role == active {
			h.since = next.epoch
		}
		next.assigned[t] = h
	}
}

// free returns those of the tasks that a member may have: no other thread of its process has them, and
// they would not be active twice.
func (g *Group) free(m *member, wanted tasks) tasks {
	free := maps.Clone(wanted)
	for _, other := range g.members {
		if len(free) == 0 {
			break
		}
		if other.id == m.id {
			continue
		}
		for _, held := range [...]tasks{other.assigned, other.revoking} {
			for t, h := range held {
				if other.ProcessID == m.ProcessID || (h.role == active && free.hasAs(t, active)) {
					delete(free, t)
				}
			}
		}
	}
	return free
}

// enterProcess takes from a member that joins again in another process the tasks that this has already.
func (s *step) enterProcess(m *member) {
	if free := s.free(m, m.assigned); len(free) < len(m.assigned) {
		s.writeCurrent(m.id, current{epoch: m.epoch, previous: m.previous, state: unreleased, assigned: free})
	}
}
