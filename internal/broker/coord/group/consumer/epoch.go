// SPDX-License-Identifier: Apache-2.0

package consumer

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/diagnose/rebalance"
)

// step is a decision in progress. It collects records, and knows what the group will be when they
// are applied: without the members gone, and with the new version of a member.
type step struct {
	g    *Group
	now  time.Time
	r    coord.Result
	gone map[string]bool
	next *Member // may be nil
	// epoch and targetEpoch are those of the group after the step.
	epoch, targetEpoch int32
	targets            map[string]Partitions // nil: those of the group
}

func (g *Group) step(now time.Time) *step {
	return &step{g: g, now: now, epoch: g.epoch, targetEpoch: g.targetEpoch}
}

func (s *step) write(rs ...coord.Record) { s.r.Records = append(s.r.Records, rs...) }

func (s *step) note(text, member, reason string) {
	s.r.Notes = append(s.r.Notes, coord.Note{Text: text, Subject: s.g.id, Member: member, Generation: s.epoch, Reason: reason})
}

// leave marks a member as removed.
func (s *step) leave(id string) {
	if s.gone == nil {
		s.gone = map[string]bool{}
	}
	s.gone[id] = true
}

// each yields the members after the step, in any order.
func (s *step) each(yield func(*Member) bool) {
	for id, m := range s.g.members {
		if !s.gone[id] && (s.next == nil || s.next.ID != id) && !yield(m) {
			return
		}
	}
	if s.next != nil {
		yield(s.next)
	}
}

// members returns the members after the step, in the order of their ids.
func (s *step) members() []*Member {
	all := make([]*Member, 0, len(s.g.members)+1)
	for m := range s.each {
		all = append(all, m)
	}
	slices.SortFunc(all, func(a, b *Member) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// users counts the members that subscribe to a pattern after the step.
func (s *step) users(pattern string) int {
	n := 0
	for m := range s.each {
		if m.pattern() == pattern {
			n++
		}
	}
	return n
}

// raise sets a new epoch if there is a reason for it, or if the metadata of the subscribed topics
// has changed.
func (s *step) raise(reason bool, members []*Member, patterns map[string]*Pattern) {
	g := s.g
	hash := g.cluster.view(subscriptions(members, patterns)).Hash()
	if reason || hash != g.hash {
		s.epoch = max(s.epoch, s.targetEpoch) + 1 // the target's is higher only if records are lost
		s.write(g.epochRecord(s.epoch, hash))
		g.live.targetAfter = s.now.Add(targetPause)
	}
	g.live.checked(s.epoch)
	if g.oldTopics {
		s.write(encode(record.TypeTopics, g.id, "", nil))
	}
}

// subscriptions returns the topics to which members subscribe, in order.
func subscriptions(members []*Member, patterns map[string]*Pattern) []string {
	all := map[string]struct{}{}
	seen := map[string]struct{}{}
	var last []string
	for _, m := range members {
		if !slices.Equal(m.Topics, last) { // usually all have the same
			last = m.Topics
			for _, t := range m.Topics {
				all[t] = struct{}{}
			}
		}
		p := m.pattern()
		if _, ok := seen[p]; ok || patterns[p] == nil {
			continue
		}
		seen[p] = struct{}{}
		for _, t := range patterns[p].Topics {
			all[t] = struct{}{}
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// checked remembers that the metadata of the topics was considered for an epoch.
func (l *live) checked(epoch int32) { l.topicsChecked, l.checkedEpoch = true, epoch }

// mustCheckTopics tells whether the metadata of the topics may have changed since the epoch was set.
func (g *Group) mustCheckTopics() bool {
	return !g.live.topicsChecked || g.epoch < g.live.checkedEpoch
}

// Distrust has the next heartbeat compute a new target, because records of the group may be lost.
func (g *Group) Distrust() { g.hash = 0 }

// TopicsChanged checks whether the group needs a new target, because the metadata of topics has
// changed to which it subscribes.
//
// Differs from Kafka, which checks it with the next heartbeat.
func (g *Group) TopicsChanged(now time.Time) coord.Result {
	g.live.topicsChecked = false
	if len(g.members) == 0 {
		return coord.Result{}
	}
	s := g.step(now)
	s.raise(false, s.members(), g.patterns)
	if s.epoch > g.epoch {
		s.because(rebalance.Topics, nil, "the partitions of subscribed topics changed")
	}
	return s.r
}
