// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/diagnosis"
)

// Groups are those that this node coordinates.
type Groups struct {
	// All has commits for share groups too: their start offsets plus the later records that are finished.
	All []activity.Group
	// Incomplete reports that a coordinator is loading or has not answered.
	Incomplete bool
	// Ranges returns the offsets of those partitions whose leaders answer. It may be nil if there are no groups.
	Ranges func([]Partition) map[Partition]Range
	// LogEnds returns the log ends of those replicas that answer, by broker. It is called only for partitions with a committed
	// offset above the high watermark.
	LogEnds func([]Partition) map[Partition]map[int32]int64
	// SkipMarkers returns the offset after markers that begin at from. If there is none, or the leader does not answer, it returns from.
	SkipMarkers func(p Partition, from int64) int64
	// DeletedJobs is activity.Node.DeletedJobs.
	DeletedJobs []activity.DeletedJobs
	// DeadLetters has the share groups whose redrives keep their progress on this node.
	DeadLetters []DeadLetters
}

const shareType = "share"

// Partition names a partition.
type Partition struct {
	Topic string
	Index int32
}

// Range has the log start offset, which may be unknown, and the high watermark of a partition.
type Range struct{ Start, End int64 }

// position has the offsets of a group in all partitions of a topic, with -1 where it has none.
type position struct {
	group, topic string
	offsets      []int64
	left, share  bool
}

func (c *collection) groups() {
	if c.s.Groups == nil || c.s.Image == nil {
		return
	}
	groups := c.s.Groups()
	c.flag(groupsIncomplete, groups.Incomplete)
	c.groupCounts(groups.All)

	c.deletedJobs(groups)

	img := c.s.Image()
	room := c.limit()
	rest := liveFirst(groups.All)
	var positions []position
	for ; len(rest) > 0 && room > 0; rest = rest[1:] {
		c.send(groupMembers, float64(rest[0].Members), "consumergroup", rest[0].ID)
		for _, p := range positionsOf(rest[0], img) {
			room -= len(p.offsets)
			positions = append(positions, p)
		}
	}
	c.send(groupsLeftOut, float64(len(rest)))
	if len(positions)+len(groups.DeadLetters) == 0 {
		return
	}

	ranges := groups.Ranges(partitionsOf(positions, groups.DeadLetters))
	c.deadLetters(groups, ranges)
	for _, p := range positions {
		c.position(p, ranges)
	}
	c.beyondEnd(positions, ranges, groups, img)
}

// beyondEnd counts the partitions whose offset is beyond the end of the log, for which the lag is 0.
func (c *collection) beyondEnd(positions []position, ranges map[Partition]Range, groups Groups, img *meta.Image) {
	var suspects []Partition
	for _, p := range positions {
		suspects = append(suspects, p.aboveEnd(ranges)...)
	}
	if len(suspects) == 0 {
		return
	}

	slices.SortFunc(suspects, func(a, b Partition) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index)) })
	ends := groups.LogEnds(slices.Compact(suspects))
	for _, p := range positions {
		count := 0
		for _, suspect := range p.aboveEnd(ranges) {
			if diagnosis.Excess(p.offsets[suspect.Index], ends[suspect], img.Partition(p.topic, suspect.Index).ISR) > 0 {
				count++
			}
		}
		if count > 0 {
			c.send(groupBeyondEnd, float64(count), "consumergroup", p.group, "topic", p.topic)
		}
	}
}

// aboveEnd returns the partitions whose offset is above the high watermark, unless the group has left the topic.
func (p position) aboveEnd(ranges map[Partition]Range) (all []Partition) {
	for i, offset := range p.offsets {
		partition := Partition{p.topic, int32(i)}
		if r, known := ranges[partition]; known && offset > r.End && !p.left {
			all = append(all, partition)
		}
	}
	return all
}

// deletedJobs sends the losses of share groups under the name that those of other groups have.
func (c *collection) deletedJobs(groups Groups) {
	for _, d := range groups.DeletedJobs {
		// A consumer group may have taken the name of a deleted share group, and a series must not be sent twice.
		hasTaken := func(g activity.Group) bool { return g.ID == d.Group && g.Type != shareType && len(g.Commits) > 0 }
		if !slices.ContainsFunc(groups.All, hasTaken) {
			c.send(groupMissed, float64(d.Records), "consumergroup", d.Group, "topic", d.Topic)
		}
	}
}

// liveFirst returns the groups in the order in which they get series: those with members, and then the others by the minute
// of their last commit, the latest first. So consumers that are no members, or have just died, come before abandoned
// groups. The names decide the rest, so that each scrape leaves out the same groups.
func liveFirst(groups []activity.Group) []activity.Group {
	lastAlive := make(map[string]int64, len(groups))
	for _, g := range groups {
		if g.Members > 0 {
			lastAlive[g.ID] = math.MaxInt64
			continue
		}
		for _, commit := range g.Commits {
			lastAlive[g.ID] = max(lastAlive[g.ID], commit.Advanced/time.Minute.Milliseconds())
		}
	}

	slices.SortFunc(groups, func(a, b activity.Group) int {
		return cmp.Or(cmp.Compare(lastAlive[b.ID], lastAlive[a.ID]), cmp.Compare(a.ID, b.ID))
	})
	return groups
}

// positionsOf returns a position for each topic that exists and in which the group has an offset.
func positionsOf(g activity.Group, img *meta.Image) map[string]position {
	byTopic := map[string]position{}
	for _, commit := range g.Commits {
		if commit.Offset < 0 || img.Partition(commit.Topic, commit.Partition) == nil {
			continue
		}
		if _, known := byTopic[commit.Topic]; !known {
			byTopic[commit.Topic] = position{
				group: g.ID, topic: commit.Topic, left: slices.Contains(g.Left, commit.Topic), share: g.Type == shareType,
				offsets: slices.Repeat([]int64{diagnosis.Unknown}, img.Topic(commit.Topic).Len()),
			}
		}
		byTopic[commit.Topic].offsets[commit.Partition] = commit.Offset
	}
	return byTopic
}

// partitionsOf returns each partition of the positions and of the dead-letter topics once, in order.
func partitionsOf(positions []position, deadLetters []DeadLetters) (all []Partition) {
	counts := map[string]int{}
	for _, d := range deadLetters {
		counts[d.Topic] = len(d.Redriven)
	}
	for _, p := range positions {
		counts[p.topic] = len(p.offsets)
	}
	for _, topic := range slices.Sorted(maps.Keys(counts)) {
		for i := range int32(counts[topic]) {
			all = append(all, Partition{topic, i})
		}
	}
	return all
}

// position follows kafka_exporter: a partition without an offset has the offset and the lag -1, and one whose leader
// does not answer has no lag. Neither counts in the sum of the lags.
func (c *collection) position(p position, ranges map[Partition]Range) {
	var offsets, lags, missed, unknown int64
	for i, offset := range p.offsets {
		labels := []string{"consumergroup", p.group, "topic", p.topic, "partition", strconv.Itoa(i)}
		c.send(groupOffset, float64(offset), labels...)
		offsets += offset

		r, known := ranges[Partition{p.topic, int32(i)}]
		if !known {
			unknown++
			continue
		}
		lag := diagnosis.Lag(offset, diagnosis.Unknown, r.End)
		c.send(groupLag, float64(lag), labels...)
		lags += max(lag, 0)
		missed += diagnosis.Missed(offset, r.Start)
	}

	labels := []string{"consumergroup", p.group, "topic", p.topic}
	c.send(groupOffsetSum, float64(offsets), labels...)
	if unknown < int64(len(p.offsets)) { // kafka_exporter would call an unknown lag 0.
		c.send(groupLagSum, float64(lags), labels...)
	}
	if unknown > 0 {
		c.send(groupLagUnknown, float64(unknown), labels...)
	}
	if p.left {
		c.send(groupUnsubscribed, 1, labels...)
	} else if missed > 0 && !p.share { // deletedJobs has the losses of share groups.
		c.send(groupMissed, float64(missed), labels...)
	}
}

// groupCounts sends the numbers of groups by type and state.
func (c *collection) groupCounts(all []activity.Group) {
	byType := map[string]map[string]int{"classic": {}, "consumer": {}, "share": {}, "streams": {}} // and by state
	totals := map[string]int{}
	offsets := 0
	for _, g := range all {
		kind := cmp.Or(g.Type, "classic")
		if byType[kind] == nil {
			byType[kind] = map[string]int{}
		}
		byType[kind][g.State]++
		totals[kind]++
		if kind != shareType {
			offsets += len(g.Commits)
		}
	}

	c.send(groupCount, float64(len(all)))
	c.send(offsetCount, float64(offsets))
	c.send(groupOffsets, float64(offsets))
	for kind := range byType {
		c.send(groupsByProtocol, float64(totals[kind]), "protocol", kind)
	}
	for _, state := range []string{"Empty", "Stable", "Dead"} {
		c.send(shareGroupCount, float64(byType["share"][state]), "state", state)
	}
	for _, state := range []string{"Empty", "Assigning", "Reconciling", "Stable", "Dead"} {
		c.send(consumerGroups, float64(byType["consumer"][state]), "state", state)
	}
	for _, state := range []string{"Empty", "NotReady", "Assigning", "Reconciling", "Stable", "Dead"} {
		c.send(streamsGroups, float64(byType["streams"][state]), "state", state)
	}
	states := byType["classic"]
	for _, state := range []string{"PreparingRebalance", "CompletingRebalance", "Stable", "Dead", "Empty"} {
		c.send(groupsByState, float64(states[state]), "state", state)
	}
	c.send(groupsStable, float64(states["Stable"]))
	c.send(groupsEmpty, float64(states["Empty"]))
	c.send(groupsDead, float64(states["Dead"]))
	c.send(groupsPrepare, float64(states["PreparingRebalance"]))
	c.send(groupsFinish, float64(states["CompletingRebalance"]))
}
