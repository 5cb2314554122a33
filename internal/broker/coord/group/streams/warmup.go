// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/diagnose/rebalance"
)

// A stateful task that is to move to another process stays with its owner, while the new thread restores
// its state as a warm-up task. The target says so, and is computed again when the warm-up has ended. A task with
// little state needs no warm-up (state_sizes.go).
//
// Differs from Kafka 4.4, whose clients run warm-up tasks, but whose coordinator assigns none
// (AssignmentRefiner.java): there the task stops until its state is restored.

// stalledHeartbeats is after how many heartbeat intervals without progress a warm-up ends. Clients do not
// learn the end offset of an empty changelog, and so never report that they have caught up with it.
const stalledHeartbeats = 4

// progress is when the offset of a warm-up task last changed.
type progress struct {
	offset int64
	at     time.Time
}

// report keeps the offsets in a heartbeat: for each task, the sum over its changelogs.
func (c *session) report(now time.Time, req *kmsg.StreamsGroupHeartbeatRequest, assigned tasks) {
	c.noOffsets = req.Version < 1
	if req.TaskOffsets != nil {
		c.offsets = offsetsByTask(req.TaskOffsets)
	}
	if req.TaskEndOffsets != nil {
		c.endOffsets = offsetsByTask(req.TaskEndOffsets)
	}
	maps.DeleteFunc(c.warming, func(t task, _ progress) bool { return !assigned.hasAs(t, warmup) })
	for t, h := range assigned {
		if p, ok := c.warming[t]; h.role == warmup && (!ok || p.offset != c.offsets[t]) {
			c.warming[t] = progress{c.offsets[t], now}
		}
	}
}

func offsetsByTask(list []kmsg.TaskOffset) map[task]int64 {
	all := make(map[task]int64, len(list))
	for _, o := range list {
		all[task{o.SubtopologyID, o.Partition}] = o.Offset
	}
	return all
}

// mayTakeOver tells whether nothing is gained if the member warms up the task any further.
func (c *session) mayTakeOver(t task, now time.Time, set *Settings) bool {
	if p, ok := c.warming[t]; c.noOffsets || set.Warmups == 0 || (ok && now.Sub(p.at) >= stalledHeartbeats*set.Heartbeat) {
		return true
	}
	const unknown = math.MaxInt64
	offset, hasOffset := c.offsets[t]
	end, hasEnd := c.endOffsets[t]
	return hasOffset && hasEnd && offset != unknown && end != unknown && end-offset <= set.RecoveryLag
}

// reportInterval is how often a member is to report offsets: with each heartbeat during a warm-up.
func (s *step) reportInterval(m *member) time.Duration {
	if len(s.live.session(m.id).warming) > 0 {
		return min(s.set.Heartbeat, s.set.TaskOffsets)
	}
	return s.set.TaskOffsets
}

// finishedWarmups returns a cause for a new target if the member may take over a task.
func (s *step) finishedWarmups(m *member) []rebalance.Cause {
	c := s.live.session(m.id)
	for t := range c.warming {
		if s.state.Epoch == s.targetEpoch && s.targets[m.id].hasAs(t, warmup) && c.mayTakeOver(t, s.now, &s.set) {
			return []rebalance.Cause{m.cause(rebalance.Other, "finished warming up a task")}
		}
	}
	return nil
}

// deferMoves gives active tasks back to the threads that run them, if their new threads lack the state.
// As many of these as are allowed get a warm-up task; the others wait for a later target. It returns all
// of these tasks.
func (a *sticky) deferMoves(sizes *stateSizes) (deferred []task) {
	type move struct {
		*placement
		to *thread
	}
	var moves []move
	for _, p := range a.tasks {
		to := p.holders[0]
		i := slices.IndexFunc(p.former, func(th *thread) bool {
			return p.claim(th) == claimActive && th.assigned.hasAs(p.task, active) && th.epoch != staticLeaveEpoch
		})
		if !p.stateful || i < 0 || p.former[i].process == to.process {
			continue
		}
		if sizes.isSmall(p.task, &a.set) || to.mayTakeOver(p.task, a.now, &a.set) {
			continue
		}

		delete(to.target, p.task)
		to.process.load--
		p.holders = nil
		p.give(p.former[i], active)
		moves = append(moves, move{p, to})
		deferred = append(deferred, p.task)
	}

	slices.SortStableFunc(moves, func(x, y move) int { return cmp.Compare(x.claim(x.to), y.claim(y.to)) })
	for _, m := range moves[:min(len(moves), a.set.Warmups)] {
		m.give(m.to, warmup)
	}
	return deferred
}
