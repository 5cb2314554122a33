// SPDX-License-Identifier: Apache-2.0

package source

import (
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/client/admin"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/diagnosis"
)

// Group is a group with its lag and, once it was examined, the reason.
type Group struct {
	diagnose.Group
	Type, State string
	Topics      []TopicLag

	reported *activity.Group
	findings []finding     // of the last examination, one for each topic
	idle     time.Duration // the longest of the partitions with lag
	sums     mark
	marks    [2]mark // rates are measured from the first, which the second replaces
}

// TopicLag is the lag of a group in one topic.
type TopicLag struct {
	Topic       string
	Lag         int64
	index       int  // in Snapshot.Topics, as a hint
	unavailable bool // the end of a partition is not known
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
	case g.Verdict != diagnosis.Unavailable,
		slices.ContainsFunc(g.Topics, func(t TopicLag) bool { return t.unavailable && counted(t.Topic) }):
		worst.verdict = g.Verdict
	}
	return worst.verdict, worst.waiting
}

// mark is the sums of a group's offsets and of its partitions' ends at one time.
type mark struct {
	at             time.Time
	committed, end int64
}

// buildGroups follows the order of the last snapshot, and sorts only if there are new groups.
func (c *collector) buildGroups(s *Snapshot) {
	reported := make(map[string]*activity.Group, len(c.last.Groups))
	for _, b := range c.brokers {
		if !b.Fenced { // otherwise its groups have another coordinator
			maps.Copy(reported, b.mirror.Groups)
		}
	}
	s.Groups = make([]*Group, 0, len(reported))
	sameLayout := c.sameLayout()
	add := func(r *activity.Group, old *Group) {
		if sameLayout && old.unchanged(r, s, c.last) {
			s.Groups = append(s.Groups, old)
			return
		}
		g, now := measureGroup(r, old, s)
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

// unchanged tells whether a group of the last snapshot, which has the same layout, is also that of the next one: it
// has no lag, and neither it nor its topics have changed. g may be nil.
func (g *Group) unchanged(reported *activity.Group, next, last *Snapshot) bool {
	if g == nil || g.reported != reported || g.Lag > 0 || g.hidesLag() || g.Consumed+g.Produced > 0 {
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
	g.Topics = append(g.Topics, TopicLag{Topic: name, index: i})
	return s.Topics[i]
}

func measureGroup(reported *activity.Group, old *Group, s *Snapshot) (*Group, mark) {
	g, now := &Group{Type: reported.Type, State: reported.State, reported: reported}, mark{at: s.At}
	g.ID, g.Members, g.Rebalances, g.Verdict = reported.ID, reported.Members, reported.Rebalances, diagnosis.OK
	var topic *Topic
	for _, commit := range g.reported.Commits {
		if topic == nil || topic.Name != commit.Topic {
			topic = g.addTopic(commit.Topic, old, s)
		}
		p := topic.Partition(commit.Partition)
		if p == nil || commit.Offset < 0 {
			continue
		}
		if p.End < 0 {
			g.Verdict = diagnosis.Unavailable
			g.Topics[len(g.Topics)-1].unavailable = true
			continue
		}
		g.Partitions++
		now.committed += commit.Offset
		now.end += p.End
		// The difference is negative if the coordinator's report is newer than the leader's.
		if lag := p.End - commit.Offset; lag > 0 {
			g.Lag += lag
			g.idle = max(g.idle, s.At.Sub(time.UnixMilli(commit.Advanced)))
			g.Topics[len(g.Topics)-1].Lag += lag
		}
	}
	return g, now
}

// setRates measures over one to two windows, because commits come in steps.
func (g *Group) setRates(now mark, old *Group, previous time.Time, window time.Duration) {
	g.sums = now
	if old == nil || old.Partitions != g.Partitions || now.committed < old.marks[1].committed || now.end < old.marks[1].end {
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

// Judge returns the verdict of an observation of the group in one partition. Kafka's brokers do not tell
// since when an offset has not changed; then the time for which it was watched counts.
func (g *Group) Judge(o *admin.Observation, p admin.PartitionLag, tolerance time.Duration) (diagnosis.Verdict, string) {
	f := o.Facts[p.TopicPartition]
	if commit := g.commit(p.Topic, p.Partition); f.Idle == diagnosis.Unknown && commit.Offset >= 0 {
		advanced := max(p.Committed-commit.Offset, 0)
		watched := time.Since(time.UnixMilli(commit.Advanced))
		if watched < tolerance && g.Consumed > 0 {
			advanced++
		}
		f.Idle = diagnosis.Watched(f.Idle, watched, tolerance, advanced)
	}
	return diagnosis.Judge(f, tolerance)
}
