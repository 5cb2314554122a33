// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"slices"
	"time"

	"gregor/internal/diagnose/rebalance"
)

// A task whose whole state is within the acceptable recovery lag moves without a warm-up. Clients do not report the offsets
// of the tasks that they run, so the group has the changelogs measured when a target has deferred a move:
//
//	target defers moves --> MeasureChangelogs --> ChangelogsMeasured --> next heartbeat: a new target moves the small tasks
//
// A task of unknown size counts as large, so a measurement that fails only leaves the warm-ups to do their work.

// MeasureChangelogs is an effect. It asks for the sizes of topics, which are to be passed to Group.ChangelogsMeasured.
type MeasureChangelogs struct {
	Group string
	// Partitions has the number of partitions of each topic.
	Partitions map[string]int32
}

// stateSizes is what a group knows about the sizes of its tasks.
type stateSizes struct {
	records  map[task]int64 // in all changelogs of a task, as of the last measurement
	at       time.Time      // of that measurement
	askAfter time.Time      // no further measurement begins before this
	awaited  []task         // whose moves the last target has deferred, until they are known to be large
}

// remeasureHeartbeats is after how many heartbeat intervals a measurement expires, and the changelogs may be measured again.
const remeasureHeartbeats = 4

// ChangelogsMeasured takes the number of records in each partition of the topics. A negative number is unknown.
func (g *Group) ChangelogsMeasured(now time.Time, records map[string][]int64) {
	if g.topology == nil {
		return
	}

	sizes, l := &g.live.sizes, g.topology.layoutIn(g.image())
	sizes.records, sizes.at = map[task]int64{}, now
	for _, sub := range g.topology.Subtopologies {
		changelogs := names(sub.StateChangelogTopics)
		for partition := range l.tasks[sub.SubtopologyID] {
			if sum, known := sumOfPartition(records, changelogs, partition); known && len(changelogs) > 0 {
				sizes.records[task{sub.SubtopologyID, partition}] = sum
			}
		}
	}
}

func sumOfPartition(records map[string][]int64, topics []string, partition int32) (sum int64, known bool) {
	for _, topic := range topics {
		if int(partition) >= len(records[topic]) || records[topic][partition] < 0 {
			return 0, false
		}
		sum += records[topic][partition]
	}
	return sum, true
}

// isSmall tells whether a thread without any state of the task would be within the acceptable lag.
func (z *stateSizes) isSmall(t task, set *Settings) bool {
	records, known := z.records[t]
	return known && records <= set.RecoveryLag
}

// hasSmallMoves tells whether the last target has deferred the move of a task that is now known to be small.
func (z *stateSizes) hasSmallMoves(set *Settings) bool {
	return slices.ContainsFunc(z.awaited, func(t task) bool { return z.isSmall(t, set) })
}

// smallMoves returns a cause for a new target if small tasks wait for their move.
func (s *step) smallMoves() []rebalance.Cause {
	z := &s.live.sizes
	if s.now.Sub(z.at) > remeasureHeartbeats*s.set.Heartbeat { // The state may have grown.
		z.records = nil
	}

	z.awaited = slices.DeleteFunc(z.awaited, func(t task) bool { return z.records[t] > s.set.RecoveryLag })
	if s.state.Epoch == s.targetEpoch && z.hasSmallMoves(&s.set) {
		return []rebalance.Cause{{Kind: rebalance.Other, Text: "tasks with little state move without a warm-up"}}
	}
	return nil
}

// measureChangelogs asks for a measurement if the size of a task with a deferred move is unknown.
func (s *step) measureChangelogs(l *layout) {
	z := &s.live.sizes
	isUnknown := func(t task) bool {
		_, known := z.records[t]
		return !known
	}
	if s.now.Before(z.askAfter) || !slices.ContainsFunc(z.awaited, isUnknown) {
		return
	}

	// The next target may move other tasks, so all changelogs are measured.
	ask := &MeasureChangelogs{Group: s.id, Partitions: map[string]int32{}}
	for _, sub := range s.topology.Subtopologies {
		for _, changelog := range sub.StateChangelogTopics {
			ask.Partitions[changelog.Topic] = l.existing[changelog.Topic]
		}
	}
	z.askAfter = s.now.Add(remeasureHeartbeats * s.set.Heartbeat)
	s.result.Effects = append(s.result.Effects, ask)
}
