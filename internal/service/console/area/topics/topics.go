// SPDX-License-Identifier: Apache-2.0

// Package topics shows topics with their partitions, readers and producers, and creates, changes and deletes them.
package topics

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/area/groups"
	"gregor/internal/service/console/route"
	"gregor/internal/service/console/view"
)

// Area returns the routes of topics.
func Area() route.Area {
	return route.Area{Name: "topics", Routes: []route.Route{
		route.List("topics", "Describe on each topic", listTopics).OfSnapshot(),
		route.Read("topic", "Describe on the topic", readTopic),
		route.List("topic/partitions", "Describe on the topic", listPartitions),
		route.List("topic/groups", "Describe on the topic and each group", listTopicGroups),
		route.Read("topic/traffic", "Describe on the topic", readTopicTraffic).Every(activity.Step),
		route.Read("topic/latest", "Describe on the topic", readLastRecords).Every(5 * time.Second),
		route.Read("topic/remote", "Describe on the topic", readRemoteSizes).Every(5 * time.Second),
		route.Read("topic/owner", "Describe on the topic", readOwner).Every(30 * time.Second),
		route.Read("topic/unfinished", "Describe on the topic and each group", readUnfinished).Every(5 * time.Second),
		route.List("topic/producers", "Read on the topic", listProducers).Every(5 * time.Second),
		route.Change("topic/create", "Create on the topic or the cluster", createTopic),
		route.Change("topic/grow", "Alter on the topic", growTopic),
		route.Change("topic/truncate", "Delete on the topic", truncateTopic),
		route.Change("topic/delete", "Delete on the topic or the cluster", deleteTopic),
		route.Change("topic/move", "Alter on the cluster", moveReplicas),
		route.Change("topic/elect", "Alter on the cluster", electLeaders),
	}}
}

type topicName struct{ Topic string }

type topicRow struct {
	Name                 string
	Partitions, Replicas int
	Written, Read        int64 // bytes a second
	Records              view.Int64
	Appended             float64 // records a second
	Size, Retention      int64
	// GroupsIsPartial is set if Groups is positive and may lack some groups. A partial count of 0 is Unknown.
	Groups          int
	GroupsIsPartial bool
	view.Health
	WaitsForGroups bool // Retention is then not the time after which records are deleted.
}

// blockedPartitions returns, by topic, those that a transaction has blocked for too long.
func blockedPartitions(s *observe.Snapshot) map[string][]int32 {
	blocked := map[string][]int32{}
	for _, t := range s.Facts.Transactions {
		if s.At.Sub(t.Since) >= s.Facts.Tolerance {
			blocked[t.Topic] = append(blocked[t.Topic], t.Partition)
		}
	}
	return blocked
}

// fullPartitions counts those whose leader's disk is full.
func fullPartitions(s *observe.Snapshot, t *observe.Topic) (n int) {
	hosted := s.Hosted(t.Name)
	for i := range t.Partitions {
		if onFullDisk(s, hosted, t.Partitions[i].Leader, int32(i)) {
			n++
		}
	}
	return n
}

func onFullDisk(s *observe.Snapshot, hosted observe.Hosted, broker, partition int32) bool {
	b := s.Broker(broker)
	if b == nil || !hasFullDisk(*b) {
		return false
	}
	r := hosted.On(broker).Replica(partition)
	return r != nil && int(r.Dir) >= 0 && int(r.Dir) < len(b.Disks) && isFull(b.Disks[r.Dir])
}

func hasFullDisk(b observe.Broker) bool { return slices.ContainsFunc(b.Disks, isFull) }

func isFull(d diagnose.Disk) bool {
	kind, _ := d.State()
	return kind == diagnose.DiskFull
}

func topicHealth(t *observe.Topic, full, blocked int) view.Health {
	switch {
	case t.Leaderless > 0:
		return view.HealthOf(diagnose.Problem, diagnose.Number(t.Leaderless)+" without a leader")
	case t.Unreachable > 0:
		return view.HealthOf(diagnose.Problem, diagnose.Number(t.Unreachable)+" unreachable")
	case full > 0:
		return view.HealthOf(diagnose.Problem, diagnose.Number(full)+" on a full disk")
	case t.BelowMinISR > 0:
		return view.HealthOf(diagnose.Problem, diagnose.Number(t.BelowMinISR)+" below min. ISR")
	case blocked > 0:
		return view.HealthOf(diagnose.Warning, "Open transaction")
	case t.Lagging > 0:
		return view.HealthOf(diagnose.Warning, diagnose.Number(t.Lagging)+" under-replicated")
	}
	return view.HealthOf("", "Healthy")
}

// topicRows returns the wanted ones of those that the caller may describe.
func topicRows(c *route.Call, s *observe.Snapshot, among []*observe.Topic, wanted func(*observe.Topic, view.Health) bool) []*topicRow {
	rights := c.Rights()
	blocked := blockedPartitions(s)
	readers, mayLackReaders := countReaders(s, rights)
	waiting := s.TopicsThatWaitForGroups()
	anyFull := slices.ContainsFunc(s.Brokers, hasFullDisk)
	rows := make([]*topicRow, 0, len(among))
	for _, t := range among {
		full := 0
		if anyFull {
			full = fullPartitions(s, t)
		}
		h := topicHealth(t, full, len(blocked[t.Name]))
		if !wanted(t, h) || !rights.May(acl.Topic, acl.Describe, t.Name) {
			continue
		}
		row := topicRow{
			Name: t.Name, Partitions: len(t.Partitions), Replicas: int(t.Replicas), Written: int64(t.Written), Read: int64(t.Read),
			Records: view.Int64(t.Records), Appended: t.Appended,
			Size: t.Size, Retention: t.Retention, WaitsForGroups: waiting[t.Name], Groups: readers[t.Name], Health: h,
		}
		if row.Groups > 0 {
			row.GroupsIsPartial = mayLackReaders
		} else if mayLackReaders {
			row.Groups = observe.Unknown
		}
		if !rights.May(acl.Topic, acl.DescribeConfigs, t.Name) {
			row.Retention, row.WaitsForGroups = observe.Unknown, false
		}
		rows = append(rows, sharedRow(t, row))
	}
	return rows
}

// countReaders returns the number of visible groups by topic, and whether further groups may read any topic.
func countReaders(s *observe.Snapshot, rights *acl.Rights) (readers map[string]int, isPartial bool) {
	readers, isPartial = make(map[string]int, min(len(s.Groups), len(s.Topics))), s.GroupsIncomplete
	for _, g := range s.Groups {
		if rights.May(acl.Group, acl.Describe, g.ID) {
			isPartial = isPartial || g.TopicsUnknown()
			for _, t := range g.Topics {
				readers[t.Topic]++
			}
		}
	}
	return readers, isPartial
}

// sharedRow reuses the topic's last row if it is the same, so that idle topics leave no garbage.
func sharedRow(t *observe.Topic, row topicRow) *topicRow {
	kept, _ := t.Row.Load().(*topicRow)
	if kept == nil || *kept != row {
		kept = new(row)
		t.Row.Store(kept)
	}
	return kept
}

func listTopics(c *route.Call, in view.ListFilter) ([]*topicRow, error) {
	s, err := c.Snapshot()
	if err != nil {
		return nil, err
	}
	pinned, isInternal := in.IsPinned(), route.InternalTopics(c.Env, s)
	return topicRows(c, s, s.Topics, func(t *observe.Topic, h view.Health) bool {
		switch in.Show {
		case "pinned":
			return pinned(t.Name)
		case "problems":
			return h.Severity != ""
		}
		return isInternal(t) == (in.Show == "internal")
	}), nil
}

func readTopic(c *route.Call, in topicName) (topicRow, error) {
	s, t, err := c.Topic(in.Topic)
	if err != nil {
		return topicRow{}, err
	}
	rows := topicRows(c, s, []*observe.Topic{t}, func(*observe.Topic, view.Health) bool { return true })
	if len(rows) == 0 {
		// The right was removed a moment ago, and the next call says so.
		return topicRow{}, nil
	}
	return *rows[0], nil
}

type partitionRow struct {
	Partition, Leader   int32
	Replicas, OutOfSync []int32
	Start, End          view.Int64
	Size, Written       int64
	view.Health
}

func listPartitions(c *route.Call, in topicName) ([]partitionRow, error) {
	s, t, err := c.Topic(in.Topic)
	if err != nil {
		return nil, err
	}
	blocked := blockedPartitions(s)[t.Name]
	hosted := s.Hosted(t.Name)
	rows := make([]partitionRow, len(t.Partitions))
	for i, p := range t.Partitions {
		index := int32(i)
		rows[i] = partitionRow{
			Partition: index, Leader: p.Leader, Replicas: p.Replicas, OutOfSync: p.OutOfSync,
			Start: view.Int64(p.Start), End: view.Int64(p.End), Size: p.Size, Written: int64(p.Written),
			Health: partitionHealth(s, t, hosted, index, slices.Contains(blocked, index)),
		}
	}
	return rows, nil
}

func partitionHealth(s *observe.Snapshot, t *observe.Topic, hosted observe.Hosted, i int32, blocked bool) view.Health {
	switch p := t.Partition(i); {
	case p.Leader < 0:
		return view.HealthOf(diagnose.Problem, "No leader")
	case s.Broker(p.Leader) != nil && s.Broker(p.Leader).Silent:
		return view.HealthOf(diagnose.Problem, "Leader does not respond")
	case onFullDisk(s, hosted, p.Leader, i):
		return view.HealthOf(diagnose.Problem, "Disk full")
	case p.BelowMinISR:
		return view.HealthOf(diagnose.Problem, whyOutOfSync(s, t, hosted, i, p.OutOfSync[0])+"; below min. ISR")
	case blocked:
		return view.HealthOf(diagnose.Warning, "Open transaction at "+diagnose.Number(p.Stable))
	case len(p.OutOfSync) > 0:
		return view.HealthOf(diagnose.Warning, whyOutOfSync(s, t, hosted, i, p.OutOfSync[0]))
	case len(p.Adding) > 0:
		return view.HealthOf(view.Idle, "Moving to "+joinIDs(p.Adding))
	}
	return view.HealthOf("", "In sync")
}

func whyOutOfSync(s *observe.Snapshot, t *observe.Topic, hosted observe.Hosted, partition, broker int32) string {
	why := "is catching up"
	switch b, r := s.Broker(broker), hosted.On(broker).Replica(partition); {
	case b == nil || b.Fenced:
		why = "is down"
	case b.Silent:
		why = "does not respond"
	case r == nil:
		why = "has no log"
	case onFullDisk(s, hosted, broker, partition):
		why = "has a full disk"
	case r.End >= 0 && r.End < t.Partition(partition).End:
		why = "is " + diagnose.Number(t.Partition(partition).End-r.End) + " behind"
	}
	return fmt.Sprintf("Broker %d %s", broker, why)
}

func joinIDs(ids []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ", ")
}

// listTopicGroups returns the groups with their lag in one topic.
func listTopicGroups(c *route.Call, in topicName) ([]groups.GroupRow, error) {
	s, _, err := c.Topic(in.Topic)
	if err != nil {
		return nil, err
	}
	return groups.ReadersOf(s, c.Visible(), in.Topic), nil
}

// readUnfinished says how much of a topic each group of gregor.retention.groups holds.
func readUnfinished(c *route.Call, in topicName) ([]string, error) {
	s, t, err := c.Topic(in.Topic)
	if err != nil {
		return nil, err
	}
	held, visible := []string{}, c.Visible()
	for _, u := range diagnose.SumUnfinished(s.Facts.Brokers) {
		if u.Topic != t.Name || !visible.Group(u.Group) {
			continue
		}
		text := diagnose.DescribeUnfinished(u).String()
		if u.Led < len(t.Partitions) {
			text += " That does not include " + diagnose.Count(len(t.Partitions)-u.Led, "partition") + " without a report."
		}
		held = append(held, text)
	}
	return held, nil
}

func readTopicTraffic(c *route.Call, in topicName) (observe.Traffic, error) {
	s, t, err := c.Topic(in.Topic)
	if err != nil {
		return observe.Traffic{}, err
	}
	return observe.TrafficOf(s.TopicHistory(c.Ctx, c.ClientOf(c.Env.Self()), t)), nil
}

func partitionsOf(t *observe.Topic) (set kadm.TopicsSet) {
	for i := range t.Partitions {
		set.Add(t.Name, int32(i))
	}
	return set
}

// readLastRecords returns the latest timestamp in each partition, and zero where there is none.
func readLastRecords(c *route.Call, in topicName) ([]int64, error) {
	_, t, err := c.Topic(in.Topic)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.Ctx, observe.DetailsTimeout)
	defer cancel()
	listed, _ := c.Admin().ListMaxTimestampOffsets(ctx, t.Name) // After an error, some leaders may have answered.
	times := make([]int64, len(t.Partitions))
	for i := range times {
		times[i] = max(listed[t.Name][int32(i)].Timestamp, 0)
	}
	return times, nil
}
