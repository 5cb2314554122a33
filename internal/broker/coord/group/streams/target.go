// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/diagnose/rebalance"
)

// updateEpoch raises the group epoch if there are causes, or if topics or configs have changed.
func (s *step) updateEpoch(l *layout, causes []rebalance.Cause) {
	next := s.state
	next.MetadataHash, next.ValidatedTopologyEpoch = l.hash, -1
	if l.problem == nil {
		next.ValidatedTopologyEpoch = s.topology.Epoch
	}
	next.AssignmentConfigs = []record.KeyValue{{Key: "num.standby.replicas", Value: strconv.Itoa(s.set.Standbys)}}
	if len(s.set.RackTags) > 0 {
		rackTags := record.KeyValue{Key: "rack.aware.assignment.tags", Value: strings.Join(s.set.RackTags, ",")}
		next.AssignmentConfigs = append(next.AssignmentConfigs, rackTags)
	}
	switch {
	case len(causes) > 0:
	case next.MetadataHash != s.state.MetadataHash || next.ValidatedTopologyEpoch != s.state.ValidatedTopologyEpoch:
		causes = []rebalance.Cause{{Kind: rebalance.Topics, Text: "the topics of the topology changed"}}
	case !slices.Equal(next.AssignmentConfigs, s.state.AssignmentConfigs):
		causes = []rebalance.Cause{{Kind: rebalance.Other, Text: "the configs for standby tasks changed"}}
	default:
		return
	}
	s.raise(next, causes)
	if l.problem != nil && l.problem != s.live.logged {
		s.live.logged = l.problem
		s.note("streams group is not ready", "", l.problem.StatusDetail)
	}
}

// raise writes the state with a new epoch.
func (s *step) raise(next record.StreamsGroup, causes []rebalance.Cause) {
	next.Epoch = max(s.state.Epoch, s.targetEpoch) + 1 // the target's is higher only if records are lost
	s.write("", &next)
	for _, c := range causes {
		s.live.history.Because(s.now, c)
	}
}

// updateTarget computes the target for the group epoch, or returns why that has to wait.
func (s *step) updateTarget(l *layout) *status {
	since := s.now.UnixMilli() - s.targetAt // negative if the former coordinator's clock was ahead
	switch {
	case s.targetEpoch >= s.state.Epoch:
		return nil
	case s.now.Before(s.live.assignAfter):
		return newStatus(AssignmentDelayed, "Assignment delayed due to the configured initial rebalance delay.")
	case s.live.sizes.hasSmallMoves(&s.set):
		// This target only completes the last one. If it waited, the owners would learn of it a whole heartbeat later.
	case since >= 0 && since < s.set.Assignment.Milliseconds():
		return newStatus(AssignmentDelayed, "Assignment delayed due to the configured assignment interval.")
	}
	for _, th := range s.assign(l) {
		if th.before != nil && th.target.sameRoles(th.before) {
			continue
		}
		s.writeTarget(th.id, th.target)
		for _, t := range th.target.sorted() {
			if th.target.hasAs(t, active) && !th.before.hasAs(t, active) {
				s.live.history.Moved(t.subtopology, t.partition, th.id)
			}
		}
	}
	s.writeTargetEpoch(s.now.UnixMilli())
	return nil
}

// endRebalance reports the rebalance if it ends with this step.
func (s *step) endRebalance() {
	if len(s.result.Records) == 0 || !s.live.history.Running() {
		return
	}
	if s.StateName() == "Stable" {
		s.live.rebalances++
	} else if len(s.members) > 0 {
		return
	}
	s.result.NoteRebalance(s.id, s.live.history.End(s.now, kind, s.state.Epoch))
}

// TopicsChanged decides nothing, because each heartbeat compares the topics with those of the epoch.
func (g *Group) TopicsChanged(time.Time) coord.Result { return coord.Result{} }

// Distrust has the next heartbeat compute a new target, because records of the group may be lost.
func (g *Group) Distrust() { g.state.MetadataHash = 0 }
