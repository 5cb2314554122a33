// SPDX-License-Identifier: Apache-2.0

package sharegroup

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/assign"
	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/rebalance"
	"gregor/internal/protocol/apierror"
)

// StateChange asks the share coordinators to initialize, or to delete, state of a group. Whoever
// runs it reports the outcomes to StateChanged. It is immutable.
//
// A group has one at a time. So the last Initialize has the highest state epoch, and none that is
// delayed can reset a partition from which members consume.
//
// After a failed change of the state, the next heartbeat, or the administrator's retry, begins again. During a
// change, administrators get COORDINATOR_LOAD_IN_PROGRESS. DeleteGroups deletes the state first. The share
// coordinators delete the state of a deleted topic by themselves. If a topic is missing from the metadata
// without a tombstone, they keep its state for seven days, and the group still lists the topic as initialized,
// so that an adoption resets nothing.
type StateChange struct {
	Group string
	Ops   []share.Op

	deadline time.Time
	reset    bool // an administrator has chosen the start offsets
}

// IsReset tells whether an administrator has chosen the start offsets. Only other changes have LogStart.
func (c *StateChange) IsReset() bool { return c.reset }

func (g *Group) changing(now time.Time) bool {
	return g.live.change != nil && now.Before(g.live.change.deadline)
}

// start records the intent of a change, which is to be run when the records are committed.
func (s *step) start(ops []share.Op, reset bool) *StateChange {
	c := &StateChange{Group: s.id, Ops: ops, deadline: s.now.Add(s.cfg.ChangeTimeout), reset: reset}
	if len(ops) == 0 {
		return c
	}
	s.editTopics(func(t topics) {
		added := map[meta.UUID][]int32{}
		for _, op := range ops {
			id := op.Key.Topic
			if op.Kind == share.Delete {
				delete(t.initializing, id)
				delete(t.initialized, id)
				t.deleting[id] = nil
			} else {
				delete(t.deleting, id)
				added[id] = append(added[id], op.Key.Partition)
			}
		}
		t.initializing.add(added)
		t.initializing.subtract(t.initialized)
	})
	l := s.live
	l.change = c
	s.result.OnCommitted = func(_ time.Time, _ bool, err error) coord.Result {
		if err != nil && l.change == c {
			l.change = nil
		}
		return coord.Result{}
	}
	return c
}

func (g *Group) initializeOp(topic meta.UUID, index int32, start int64) share.Op {
	key := share.Key{Group: g.id, Topic: topic, Partition: index}
	return share.Op{Kind: share.Initialize, Key: key, State: share.State{StateEpoch: g.epoch, Start: start}}
}

// initialize has the state of the partitions created, and tells whether all have one already.
func (s *step) initialize(view assign.TopicView) bool {
	if s.changing(s.now) {
		return false
	}
	s.live.change = nil
	var ops []share.Op
	for _, t := range view {
		start := int64(-1) // the partition's leader applies share.auto.offset.reset
		if s.beginsAtLogStart(s.image().TopicByID(t.ID)) {
			start = LogStart
		} else if len(s.topics.initialized[t.ID]) > 0 {
			start = 0 // the partition was added, and may have records already (KAFKA-20742)
		}
		for index := range t.Partitions {
			if !s.topics.initialized.has(t.ID, index) {
				ops = append(ops, s.initializeOp(t.ID, index, start))
			}
		}
	}
	if len(ops) > 0 {
		s.result.Effects = []coord.Effect{s.start(ops, false)}
	}
	return len(ops) == 0
}

// checkIdle checks whether an administrator may change the group's state.
func (g *Group) checkIdle(now time.Time) error {
	switch {
	case g.HasMembers():
		return kerr.NonEmptyGroup
	case g.changing(now):
		return apierror.New(kerr.CoordinatorLoadInProgress, "The offsets of group %s are being changed.", g.id)
	}
	return nil
}

// StartOffset is where a group is to start in a partition.
type StartOffset struct {
	Topic     meta.UUID
	Partition int32
	Offset    int64
}

// ResetState answers with a *StateChange that has an operation for each of the offsets.
//
// Differs from Kafka: the group epoch rises, so that each reset fences the writes before it.
func (g *Group) ResetState(now time.Time, offsets []StartOffset) coord.Result {
	if err := g.checkIdle(now); err != nil {
		return coord.Result{Err: err}
	}
	s := g.begin(now)
	if len(offsets) > 0 {
		s.raiseEpoch()
	}
	ops := make([]share.Op, len(offsets))
	for i, o := range offsets {
		ops[i] = s.initializeOp(o.Topic, o.Partition, o.Offset)
	}
	s.result.Reply = s.start(ops, true)
	return s.result
}

// DeleteState answers with the *StateChange that deletes the state of the chosen topics.
func (g *Group) DeleteState(now time.Time, chosen func(topic meta.UUID) bool) coord.Result {
	if err := g.checkIdle(now); err != nil {
		return coord.Result{Err: err}
	}
	var ops []share.Op
	for _, id := range g.topics.existing(g.image()) {
		if !chosen(id) {
			continue
		}
		for index := range int32(g.image().TopicByID(id).Len()) {
			ops = append(ops, share.Op{Kind: share.Delete, Key: share.Key{Group: g.id, Topic: id, Partition: index}})
		}
	}
	s := g.begin(now)
	s.result.Reply = s.start(ops, false)
	return s.result
}

// StateChanged records the outcome of each operation of a change, assigns the partitions that have
// a state now, and answers with true.
func (g *Group) StateChanged(now time.Time, c *StateChange, outcomes []share.Outcome) coord.Result {
	if g.live.change != c {
		return coord.Result{Err: kerr.NotCoordinator} // it took too long, or another coordinator began it
	}
	done, err := c.completed(outcomes)
	g.live.change, g.live.failed = nil, err != nil
	g.pauseQueues(now, c.Ops[0].Kind == share.Delete)
	s := g.begin(now)
	s.result.Reply = true
	if err != nil {
		s.result.Notes = []coord.Note{{Text: "the state of share partitions could not be changed", Subject: g.id, Generation: g.epoch, Reason: err.Error()}}
	}
	switch {
	case len(done) == 0:
	case c.Ops[0].Kind == share.Delete:
		s.editTopics(func(t topics) {
			maps.DeleteFunc(t.deleting, func(id meta.UUID, _ []int32) bool { return done[id] != nil })
		})
	default:
		s.editTopics(func(t topics) {
			t.initialized.add(done)
			t.initializing.subtract(t.initialized)
		})
		if slices.ContainsFunc(s.subscribed(), func(t assign.Topic) bool { return done[t.ID] != nil }) {
			s.because(rebalance.Topics, "", "partitions were initialized")
			if s.epoch <= s.target.Epoch { // An epoch that still waits for its target serves as well.
				s.raiseEpoch()
			}
			s.assign()
		}
	}
	return s.finish()
}

// completed returns the partitions whose change counts, and one of the errors. Except in a reset, a
// topic counts only as a whole: the rest of a new topic would be taken for added partitions.
func (c *StateChange) completed(outcomes []share.Outcome) (done map[meta.UUID][]int32, err error) {
	done = map[meta.UUID][]int32{}
	failed := map[meta.UUID]bool{}
	for i, o := range outcomes {
		k := c.Ops[i].Key
		// A state with a higher epoch, of a group whose records were lost, serves as well.
		if o.Err == nil || (!c.reset && errors.Is(o.Err, kerr.FencedStateEpoch)) {
			done[k.Topic] = append(done[k.Topic], k.Partition)
		} else {
			failed[k.Topic], err = true, o.Err
		}
	}
	maps.DeleteFunc(done, func(id meta.UUID, _ []int32) bool { return failed[id] && !c.reset })
	return done, err
}
