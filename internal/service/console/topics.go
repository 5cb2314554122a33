// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/client/admin"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/source"
	"gregor/internal/service/console/view"
)

func init() {
	areas = append(areas, area{name: "topics", routes: func() []route {
		return []route{
			list("topics", "Describe on each topic", listTopics).ofSnapshot(),
			read("topic", "Describe on the topic", readTopic),
			list("topic/partitions", "Describe on the topic", listPartitions),
			list("topic/groups", "Describe on the topic and each group", listTopicGroups),
			read("topic/traffic", "Describe on the topic", readTopicTraffic).every(activity.Step),
			read("topic/latest", "Describe on the topic", readLastRecords).every(5 * time.Second),
			list("topic/producers", "Read on the topic", listProducers).every(5 * time.Second),
			change("topic/create", "Create on the topic or the cluster", createTopic),
			change("topic/grow", "Alter on the topic", growTopic),
			change("topic/truncate", "Delete on the topic", truncateTopic),
			change("topic/delete", "Delete on the topic or the cluster", deleteTopic),
			change("topic/move", "Alter on the cluster", moveReplicas),
			change("topic/elect", "Alter on the cluster", electLeaders),
		}
	}})
}

type topicName struct{ Topic string }

type topicRow struct {
	Name                 string
	Partitions, Replicas int
	Written, Read        int64 // bytes a second
	Size, Retention      int64
	Groups               int
	health
}

// topic returns a topic that the person may describe.
func (c *call) topic(name string) (*source.Snapshot, *source.Topic, error) {
	s, err := c.snapshotWith(acl.Topic, acl.Describe, name)
	if err == nil && s.Topic(name) == nil {
		err = notFound("There is no topic %.300s.", name)
	}
	if err != nil {
		return nil, nil, err
	}
	return s, s.Topic(name), nil
}

// blockedPartitions returns, by topic, those that a transaction has blocked for too long.
func blockedPartitions(s *source.Snapshot) map[string][]int32 {
	blocked := map[string][]int32{}
	for _, t := range s.Facts.Transactions {
		if s.At.Sub(t.Since) >= s.Facts.Tolerance {
			blocked[t.Topic] = append(blocked[t.Topic], t.Partition)
		}
	}
	return blocked
}

// fullPartitions counts those whose leader's disk is full.
func fullPartitions(s *source.Snapshot, t *source.Topic) (n int) {
	hosted := s.Hosted(t.Name)
	for i := range t.Partitions {
		if onFullDisk(s, hosted, t.Partitions[i].Leader, int32(i)) {
			n++
		}
	}
	return n
}

func onFullDisk(s *source.Snapshot, hosted source.Hosted, broker, partition int32) bool {
	if b := s.Broker(broker); b != nil {
		for i := range b.Disks {
			if kind, _ := b.Disks[i].State(); kind == diagnose.DiskFull {
				if r := hosted.On(broker).Replica(partition); r != nil && int(r.Dir) == i {
					return true
				}
			}
		}
	}
	return false
}

func hasFullDisk(b source.Broker) bool {
	return slices.ContainsFunc(b.Disks, func(d diagnose.Disk) bool {
		kind, _ := d.State()
		return kind == diagnose.DiskFull
	})
}

func topicHealth(t *source.Topic, full, blocked int) health {
	switch {
	case t.Leaderless > 0:
		return healthOf(diagnose.Problem, diagnose.Number(t.Leaderless)+" without a leader")
	case full > 0:
		return healthOf(diagnose.Problem, diagnose.Number(full)+" on a full disk")
	case t.BelowMinISR > 0:
		return healthOf(diagnose.Problem, diagnose.Number(t.BelowMinISR)+" below min. ISR")
	case blocked > 0:
		return healthOf(diagnose.Warning, "Open transaction")
	case t.Lagging > 0:
		return healthOf(diagnose.Warning, diagnose.Number(t.Lagging)+" under-replicated")
	}
	return healthOf("", "Healthy")
}

func (c *call) topicRows(s *source.Snapshot, topics []*source.Topic, wanted func(*source.Topic, health) bool) []*topicRow {
	rights, blocked, readers := c.rights(), blockedPartitions(s), make(map[string]int, min(len(s.Groups), len(s.Topics)))
	for _, g := range s.Groups {
		if rights.May(acl.Group, acl.Describe, g.ID) {
			for _, t := range g.Topics {
				readers[t.Topic]++
			}
		}
	}
	rows, anyFull := make([]*topicRow, 0, len(topics)), slices.ContainsFunc(s.Brokers, hasFullDisk)
	for _, t := range topics {
		full := 0
		if anyFull {
			full = fullPartitions(s, t)
		}
		h := topicHealth(t, full, len(blocked[t.Name]))
		if !wanted(t, h) || !rights.May(acl.Topic, acl.Describe, t.Name) {
			continue
		}
		row := topicRow{t.Name, len(t.Partitions), int(t.Replicas), int64(t.Written), int64(t.Read), t.Size, t.Retention, readers[t.Name], h}
		if !rights.May(acl.Topic, acl.DescribeConfigs, t.Name) {
			row.Retention = source.Unknown
		}
		kept, _ := t.Row.Load().(*topicRow)
		if kept == nil || *kept != row {
			kept = new(row)
			t.Row.Store(kept)
		}
		rows = append(rows, kept)
	}
	return rows
}

// listFilter is a button above a list. Pinned names are kept by the browser.
type listFilter struct {
	Show   string
	Pinned []string
}

func (f listFilter) pinned() func(name string) bool {
	names := admin.SortedSet(f.Pinned)
	return func(name string) bool {
		_, found := slices.BinarySearch(names, name)
		return found
	}
}

func listTopics(c *call, in listFilter) ([]*topicRow, error) {
	s, err := c.snapshot()
	if err != nil {
		return nil, err
	}
	pinned := in.pinned()
	return c.topicRows(s, s.Topics, func(t *source.Topic, h health) bool {
		switch in.Show {
		case "pinned":
			return pinned(t.Name)
		case "problems":
			return h.Severity != ""
		}
		return t.Internal == (in.Show == "internal")
	}), nil
}

func readTopic(c *call, in topicName) (topicRow, error) {
	s, t, err := c.topic(in.Topic)
	if err != nil {
		return topicRow{}, err
	}
	rows := c.topicRows(s, []*source.Topic{t}, func(*source.Topic, health) bool { return true })
	return *cmp.Or(cmp.Or(rows...), &topicRow{}), nil
}

type partitionRow struct {
	Partition, Leader   int32
	Replicas, OutOfSync []int32
	Start, End          view.Int64
	Size, Written       int64
	health
}

func listPartitions(c *call, in topicName) ([]partitionRow, error) {
	s, t, err := c.topic(in.Topic)
	if err != nil {
		return nil, err
	}
	rows, blocked, hosted := make([]partitionRow, len(t.Partitions)), blockedPartitions(s)[t.Name], s.Hosted(t.Name)
	for i, p := range t.Partitions {
		h := partitionHealth(s, t, hosted, int32(i), slices.Contains(blocked, int32(i)))
		rows[i] = partitionRow{int32(i), p.Leader, p.Replicas, p.OutOfSync, view.Int64(p.Start), view.Int64(p.End), p.Size, int64(p.Written), h}
	}
	return rows, nil
}

func partitionHealth(s *source.Snapshot, t *source.Topic, hosted source.Hosted, i int32, blocked bool) health {
	switch p := t.Partition(i); {
	case p.Leader < 0:
		return healthOf(diagnose.Problem, "No leader")
	case onFullDisk(s, hosted, p.Leader, i):
		return healthOf(diagnose.Problem, "Disk full")
	case p.BelowMinISR:
		return healthOf(diagnose.Problem, whyOutOfSync(s, t, hosted, i, p.OutOfSync[0])+"; below min. ISR")
	case blocked:
		return healthOf(diagnose.Warning, "Open transaction at "+diagnose.Number(p.Stable))
	case len(p.OutOfSync) > 0:
		return healthOf(diagnose.Warning, whyOutOfSync(s, t, hosted, i, p.OutOfSync[0]))
	case len(p.Adding) > 0:
		return healthOf(idle, "Moving to "+joinIDs(p.Adding))
	}
	return healthOf("", "In sync")
}

func whyOutOfSync(s *source.Snapshot, t *source.Topic, hosted source.Hosted, partition, broker int32) string {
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
func listTopicGroups(c *call, in topicName) ([]groupRow, error) {
	s, _, err := c.topic(in.Topic)
	if err != nil {
		return nil, err
	}
	return c.readersOf(s, in.Topic), nil
}

func (c *call) readersOf(s *source.Snapshot, topic string) (rows []groupRow) {
	v := c.visible()
	for _, g := range s.Groups {
		if slices.ContainsFunc(g.Topics, func(t source.TopicLag) bool { return t.Topic == topic }) && v.Group(g.ID) {
			rows = append(rows, groupRowOf(g, s.At, func(name string) bool { return name == topic }))
		}
	}
	return rows
}

func readTopicTraffic(c *call, in topicName) (traffic, error) {
	s, t, err := c.topic(in.Topic)
	if err != nil {
		return traffic{}, err
	}
	return *trafficOf(s.TopicHistory(c.ctx, c.clientOf(c.env.Self()), t)), nil
}

func partitionsOf(t *source.Topic) (set kadm.TopicsSet) {
	for i := range t.Partitions {
		set.Add(t.Name, int32(i))
	}
	return set
}

// readLastRecords returns the latest timestamp in each partition, and zero where there is none.
func readLastRecords(c *call, in topicName) ([]int64, error) {
	_, t, err := c.topic(in.Topic)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.ctx, detailsTimeout)
	defer cancel()
	listed, _ := c.admin().ListMaxTimestampOffsets(ctx, t.Name) // some leaders may have answered
	times := make([]int64, len(t.Partitions))
	for i := range times {
		times[i] = max(listed[t.Name][int32(i)].Timestamp, 0)
	}
	return times, nil
}
