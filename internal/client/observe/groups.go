// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/client/admin"
	"gregor/internal/config/dlq"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/diagnosis"
	"gregor/internal/protocol/internaltopic"
)

// Group is a group with its lag and, once it was examined, the reason.
type Group struct {
	diagnose.Group
	Type, State string
	Topics      []TopicLag

	reported    *activity.Group
	deletedJobs map[string]int64 // of a share group, by topic
	protocol    string
	findings    []finding     // of the last examination, one for each topic
	idle        time.Duration // the longest of the partitions with lag
	caughtUp    time.Time     // when its members were last seen without lag; may be zero
	// committed counts the partitions with a committed offset. uncommitted counts the offsets in the other partitions
	// of its topics while it has members.
	committed      int
	uncommitted    int64
	commitsMayFail bool
	outdated       bool // Its coordinator does not respond, so its offsets are the last known ones.
	ofRedrives     bool
	// aboveEnd is set if a committed offset is above the high watermark. The brokers are asked at the same time, so that is
	// normal for a group that keeps up. mayBeBeyond is set if no earlier snapshot explains it.
	aboveEnd, mayBeBeyond bool

	sums  mark
	marks [2]mark // rates are measured from the first, which the second replaces
}

// TopicLag is the lag of a group in one topic.
type TopicLag struct {
	Topic       string
	Lag         int64
	Missed      int64 // the sum of diagnosis.Missed
	left        bool  // no member subscribes to the topic
	index       int   // in Snapshot.Topics, as a hint
	unavailable bool  // the end of a partition is not known
	unplaced    bool  // the group has members, and no offset in a partition that has records
}

// VerdictIn returns the verdict of the group in some of its topics, and the timestamp of the record that it
// concerns, which may be zero.
func (g *Group) VerdictIn(counted func(topic string) bool) (diagnosis.Verdict, time.Time) {
	worst := finding{verdict: diagnosis.OK}
	switch {
	case len(g.findings) > 0:
		for _, f := range g.findings {
			if counted(f.topic) && f.worseThan(worst) {
				worst = f
			}
		}
	case g.Verdict != diagnosis.Unavailable, g.LagIncomplete(counted):
		worst.verdict = g.Verdict
	}
	return worst.verdict, worst.waiting
}

// Unread returns the records that were deleted before the group had committed or finished them, for each topic that has any.
func (g *Group) Unread() (all []diagnose.Unread) {
	for _, t := range g.Topics {
		if t.Missed > 0 {
			all = append(all, diagnose.Unread{Group: g.ID, Topic: t.Topic, Records: t.Missed})
		}
	}
	if len(g.deletedJobs) == 0 {
		return all
	}
	for _, topic := range slices.Sorted(maps.Keys(g.deletedJobs)) {
		all = append(all, diagnose.Unread{Group: g.ID, Topic: topic, Records: g.deletedJobs[topic], Share: true})
	}
	return all
}

// LagIncomplete tells whether the lag in some of the group's topics lacks the answer of a leader or of the coordinator.
func (g *Group) LagIncomplete(counted func(topic string) bool) bool {
	return g.outdated || slices.ContainsFunc(g.Topics, func(t TopicLag) bool { return t.unavailable && counted(t.Topic) })
}

// LagIsPartial tells whether the lag in some of the group's topics may be larger than the sum that is known. It also covers the
// partitions in which the members have not committed yet, and a group whose lag only an examination finds.
func (g *Group) LagIsPartial(counted func(topic string) bool) bool {
	isUnexamined := g.Verdict == "" && g.hidesLag()
	isUnplaced := func(t TopicLag) bool { return t.unplaced && counted(t.Topic) }
	return isUnexamined || g.LagIncomplete(counted) || slices.ContainsFunc(g.Topics, isUnplaced)
}

// TopicsUnknown tells whether the group has members, but neither an offset nor an examination has shown yet what they read.
func (g *Group) TopicsUnknown() bool {
	return g.Members > 0 && len(g.Topics) == 0 && !g.OfService() && (g.Verdict == "" || g.outdated)
}

// Outdated tells whether the group's coordinator does not respond. Its lag is then that of old offsets, and may be too large.
func (g *Group) Outdated() bool { return g.outdated }

// mark is the sums of a group's offsets and of its partitions' ends at one time.
type mark struct {
	at             time.Time
	committed, end int64
}

// buildGroups follows the order of the last snapshot, and sorts only if there are new groups.
func (c *collector) buildGroups(s *Snapshot) {
	reported := make(map[string]*activity.Group, len(c.last.Groups))
	outdated := map[*activity.Group]bool{}
	for _, b := range c.brokers {
		for id, g := range b.mirror.Groups {
			switch {
			case b.Fenced: // Its groups have another coordinator.
			case !b.Silent:
				reported[id] = g
			case reported[id] == nil:
				reported[id] = g
				outdated[g] = true
			}
		}
	}

	s.Groups = make([]*Group, 0, len(reported))
	sameLayout, commitsMayFail := c.sameLayout(), s.commitsMayFail()
	deletedJobs, ofRedrives := c.deletedJobs(), groupsOfRedrives(reported)
	add := func(r *activity.Group, old *Group) {
		if sameLayout && old.unchanged(r, s, c.last) && old.outdated == outdated[r] && old.ofRedrives == ofRedrives[r] {
			s.Groups = append(s.Groups, old)
			return
		}
		g, now := measureGroup(r, old, s, ofRedrives[r])
		g.commitsMayFail = commitsMayFail
		if g.Type == admin.ShareGroup {
			g.deletedJobs = deletedJobs[g.ID]
		}
		if outdated[r] {
			g.outdated = true
			g.Verdict = diagnosis.Unavailable
		}
		g.setCaughtUp(old, c.last.At)
		g.setRates(now, old, c.last.At, c.tolerance)
		s.Groups = append(s.Groups, g)
	}
	for _, old := range c.last.Groups {
		if r := reported[old.ID]; r != nil {
			add(r, old)
			delete(reported, old.ID)
		}
	}
	for _, r := range reported {
		add(r, nil)
	}
	if len(reported) > 0 {
		slices.SortFunc(s.Groups, func(a, b *Group) int { return strings.Compare(a.ID, b.ID) })
	}
	c.examiner.judge(s.Groups, s.At)
}

// groupsOfRedrives finds the groups that keep the position of a share group's or a connector's dead letters. The suffix alone does not
// tell, because an application may have chosen such a name.
func groupsOfRedrives(all map[string]*activity.Group) map[*activity.Group]bool {
	found := map[*activity.Group]bool{}
	for id, g := range all {
		sender, hasSuffix := strings.CutSuffix(id, dlq.RedriveSuffix)
		if !hasSuffix || g.Type == admin.ShareGroup {
			continue
		}
		found[g] = strings.HasPrefix(sender, "connect-") || (all[sender] != nil && all[sender].Type == admin.ShareGroup)
	}
	return found
}

// deletedJobs adds up what the brokers know of the losses of share groups, by group and topic.
func (c *collector) deletedJobs() map[string]map[string]int64 {
	sums := map[string]map[string]int64{}
	for _, b := range c.brokers {
		if b.absent() {
			continue // Another broker may report the same records by now.
		}
		for _, d := range b.DeletedJobs {
			if sums[d.Group] == nil {
				sums[d.Group] = map[string]int64{}
			}
			sums[d.Group][d.Topic] += d.Records
		}
	}
	return sums
}

// unchanged tells whether a group of the last snapshot, which has the same layout, is also that of the next one: it
// has no lag, and neither it nor its topics have changed. g may be nil.
func (g *Group) unchanged(reported *activity.Group, next, last *Snapshot) bool {
	if g == nil || g.reported != reported || g.Lag > 0 || g.uncommitted > 0 || g.aboveEnd || g.hidesLag() || g.Consumed+g.Produced > 0 {
		return false
	}
	changed := func(t TopicLag) bool { return next.Topics[t.index] != last.Topics[t.index] }
	return g.marks[0].end == g.sums.end && g.marks[0].committed == g.sums.committed && !slices.ContainsFunc(g.Topics, changed)
}

// addTopic returns nil if there is none. It first looks where the topic was for old, which may be nil.
func (g *Group) addTopic(name string, old *Group, s *Snapshot) *Topic {
	i := 0
	if old != nil && len(g.Topics) < len(old.Topics) {
		i = old.Topics[len(g.Topics)].index
	}
	if found := i < len(s.Topics) && s.Topics[i].Name == name; !found {
		i, found = s.topicIndex(name)
		if !found {
			return nil
		}
	}
	g.Topics = append(g.Topics, TopicLag{Topic: name, index: i, left: slices.Contains(g.reported.Left, name)})
	return s.Topics[i]
}

func measureGroup(reported *activity.Group, old *Group, s *Snapshot, ofRedrives bool) (*Group, mark) {
	g, now := &Group{Type: reported.Type, State: reported.State, reported: reported, protocol: reported.Protocol}, mark{at: s.At}
	g.ID, g.Members, g.Rebalances, g.Verdict = reported.ID, reported.Members, reported.Rebalances, diagnosis.OK
	g.RefusedBytes, g.ofRedrives = reported.RefusedBytes, ofRedrives
	if g.OfService() {
		g.Rebalances = 0 // Connect rebalances for each change of a connector.
		return g, now
	}
	var topic *Topic
	for _, commit := range g.reported.Commits {
		if topic == nil || topic.Name != commit.Topic {
			topic = g.addTopic(commit.Topic, old, s)
		}
		p := topic.Partition(commit.Partition)
		if p == nil || commit.Offset < 0 {
			continue
		}

		t := &g.Topics[len(g.Topics)-1]
		if p.End < 0 || (!p.current && topic.Leaderless+topic.Unreachable > 0) {
			g.Verdict = diagnosis.Unavailable
			t.unavailable = true
		}
		if lag := diagnosis.Lag(commit.Offset, p.Start, p.End); lag > 0 {
			g.Lag += lag
			g.idle = max(g.idle, s.At.Sub(time.UnixMilli(commit.Advanced)))
			t.Lag += lag
		}
		if p.End < 0 || t.left {
			continue
		}

		if commit.Offset > p.End && !t.unavailable {
			g.aboveEnd = true
			g.mayBeBeyond = g.mayBeBeyond || old == nil || old.Committed(commit.Topic, commit.Partition) > p.End
		}

		g.committed++
		now.committed += commit.Offset
		now.end += p.End
		// The brokers are asked at the same time, so a group that deletes what it has committed may seem overtaken once.
		if old != nil && old.Committed(commit.Topic, commit.Partition) == commit.Offset {
			t.Missed += diagnosis.Missed(commit.Offset, p.Start)
		}
	}
	g.Partitions = g.committed
	if g.Members > 0 {
		now.end += g.addUncommitted(s)
	}
	return g, now
}

// addUncommitted counts the partitions of the group's topics in which it has no offset yet, and returns the sum of their
// ends. A member that works through one partition at a time commits in the others much later.
func (g *Group) addUncommitted(s *Snapshot) (ends int64) {
	all := 0
	for _, t := range g.Topics {
		if !t.left {
			all += len(s.Topics[t.index].Partitions)
		}
	}
	if all == g.committed {
		return 0
	}
	for j, t := range g.Topics {
		for i, p := range s.Topics[t.index].Partitions {
			if !t.left && p.End >= 0 && g.commit(t.Topic, int32(i)).Offset < 0 {
				g.Partitions++
				g.uncommitted += p.End - p.Start
				g.Topics[j].unplaced = g.Topics[j].unplaced || p.End > p.Start
				ends += p.End
			}
		}
	}
	return ends
}

// setCaughtUp notes when the group last had no lag. Its records cannot have waited longer, whatever their timestamps
// say. old may be nil.
func (g *Group) setCaughtUp(old *Group, previous time.Time) {
	if old == nil || old.Members == 0 || g.Members == 0 || old.committed != g.committed || g.committed == 0 {
		return
	}
	g.caughtUp = old.caughtUp
	if old.Lag == 0 {
		g.caughtUp = previous
	}
}

// commitsMayFail tells whether the coordinators may be unable to store offsets, so that healthy groups do not advance.
func (s *Snapshot) commitsMayFail() bool {
	t := s.Topic(internaltopic.Offsets)
	silent := slices.ContainsFunc(s.Brokers, func(b Broker) bool { return b.Silent })
	return (t != nil && t.Leaderless+t.BelowMinISR > 0) || (silent && s.Facts.Quorum.Leaderless)
}

// Protocol returns the protocol type, such as "consumer" or "connect". It may be "".
func (g *Group) Protocol() string { return g.protocol }

// OfService tells whether the group coordinates the workers of Connect or the nodes of a schema registry, or is OfRedrives. Such a
// group consumes nothing.
func (g *Group) OfService() bool {
	return g.protocol == "connect" || g.protocol == "sr" || g.OfRedrives()
}

// OfRedrives tells whether the group's offsets say which dead letters were sent back. They are no lag, and must not be deleted.
func (g *Group) OfRedrives() bool { return g.ofRedrives }

// setRates measures over one to two windows, because commits come in steps.
func (g *Group) setRates(now mark, old *Group, previous time.Time, window time.Duration) {
	g.sums = now
	samePartitions := old != nil && old.Partitions == g.Partitions && old.committed == g.committed
	if !samePartitions || now.committed < old.marks[1].committed || now.end < old.marks[1].end {
		g.marks = [2]mark{now, now}
		return
	}
	g.marks = old.marks
	// The marks of a group were not replaced while it was unchanged, so they are moved forward now.
	if skipped := previous.Sub(g.marks[1].at) - window; skipped > 0 {
		g.marks[0].at, g.marks[1].at = g.marks[0].at.Add(skipped), g.marks[1].at.Add(skipped)
	}
	if now.at.Sub(g.marks[1].at) >= window {
		g.marks = [2]mark{g.marks[1], now}
	}
	if watched := now.at.Sub(g.marks[0].at); watched >= window/3 {
		g.Consumed = float64(now.committed-g.marks[0].committed) / watched.Seconds()
		g.Produced = float64(now.end-g.marks[0].end) / watched.Seconds()
	}
}

// commit has the offset Unknown if there is none.
func (g *Group) commit(topic string, partition int32) activity.Commit {
	return findCommit(g.reported.Commits, topic, partition)
}

func findCommit(sorted []activity.Commit, topic string, partition int32) activity.Commit {
	if i, ok := slices.BinarySearchFunc(sorted, activity.Commit{Topic: topic, Partition: partition}, activity.CompareCommits); ok {
		return sorted[i]
	}
	return activity.Commit{Offset: Unknown}
}

// Complete adds to an observation of the group what the console has learnt by watching it. Kafka's brokers do not
// tell since when an offset has not changed; then the time for which it was watched counts.
func (g *Group) Complete(o *admin.Observation, tolerance time.Duration) {
	o.Update(func(p admin.PartitionLag, f diagnosis.Facts) diagnosis.Facts {
		f.CommitsMayFail = g.commitsMayFail
		commit := g.commit(p.Topic, p.Partition)
		if commit.Offset < 0 {
			return f
		}
		if !g.caughtUp.IsZero() {
			f.Age = min(f.Age, time.Since(g.caughtUp))
		}
		if f.Idle == diagnosis.Unknown {
			advanced := max(p.Committed-commit.Offset, 0)
			watched := time.Since(time.UnixMilli(commit.Advanced))
			if watched < tolerance && g.Consumed > 0 {
				advanced++
			}
			f.Idle = diagnosis.Watched(f.Idle, watched, tolerance, advanced)
		}
		return f
	})
}
