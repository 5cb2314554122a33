// SPDX-License-Identifier: Apache-2.0

package sharegroup

import (
	"slices"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/assign"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// LogStart is the start offset in a StateChange that stands for the start of the partition's log. Whoever runs the change replaces it.
const LogStart = -2

// firstPause is the pause of StartQueues after a change has failed. It doubles with each further failure, up to Config.ChangeTimeout,
// so that a queue whose share coordinator is away does not keep the group from its other changes.
const firstPause = 250 * time.Millisecond

// deletionPause is the pause of StartQueues after a deletion of state. DeleteGroups needs the group to stay without state
// until its next step.
const deletionPause = 5 * time.Second

// beginsAtLogStart tells whether the group begins a topic at the start of its log. It does so in its queues, unless its own settings
// choose another start. A mirror and a topic that is being restored get their start offsets from elsewhere.
func (g *Group) beginsAtLogStart(t *meta.Topic) bool {
	img := g.image()
	if !slices.Contains(img.Settings(meta.TopicResource, t.Name).RetentionGroups(), g.id) || img.Importing(t.Name) || img.Restoring(t.ID) {
		return false
	}
	reset, hasOwn := img.Settings(meta.GroupResource, g.id).Get("share.auto.offset.reset")
	return !hasOwn || config.Text(reset) == "earliest"
}

// StartQueues gives the group the start offsets that it lacks in those of the topics that are its queues. It replaces none, so the group
// may have members. The effect is a *StateChange. retryAt is when to call it again, and is zero if no start offset is missing.
func (g *Group) StartQueues(now time.Time, topics []string) (_ coord.Result, retryAt time.Time) {
	var lacking assign.TopicView
	for _, name := range topics {
		if t := g.image().Topic(name); t != nil && len(g.topics.initialized[t.ID]) < t.Len() && g.beginsAtLogStart(t) {
			lacking = append(lacking, assign.Topic{ID: t.ID, Name: name, Partitions: int32(t.Len())})
		}
	}
	if len(lacking) == 0 {
		return coord.Result{}, time.Time{}
	}
	if now.Before(g.live.pausedUntil) {
		return coord.Result{}, g.live.pausedUntil
	}

	s := g.begin(now)
	if g.epoch == 1 && !g.changing(now) {
		s.raiseEpoch() // This writes the record of a new group.
	}
	s.initialize(lacking)
	return s.result, now.Add(firstPause)
}

// pauseQueues delays StartQueues after a change that has failed, and after a deletion of state.
func (g *Group) pauseQueues(now time.Time, isDeletion bool) {
	l := g.live
	switch {
	case isDeletion:
		l.pause = deletionPause
	case l.failed:
		l.pause = min(max(2*l.pause, firstPause), g.cfg.ChangeTimeout)
	default:
		l.pause = 0
	}
	l.pausedUntil = now.Add(l.pause)
}
