// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/diagnose/activity"
)

// pollKafka fills the mirror with Kafka's own requests. Their number does not grow with the topics, and
// by a few for each thousand groups.
func (b *broker) pollKafka(ctx context.Context, layout []*topicLayout, retentions map[string]int64) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	m := &polled{map[string]*activity.Topic{}, map[string]*activity.Group{}}
	for _, l := range layout {
		t := &activity.Topic{Name: l.name, BytesRead: Unknown, Retention: cmp.Or(retentions[l.name], Unknown)}
		for i, a := range l.partitions {
			if slices.Contains(a.Replicas, b.ID) {
				t.Replicas = append(t.Replicas, activity.Replica{
					Partition: int32(i), Dir: Unknown, Start: Unknown, Stable: Unknown, End: Unknown, Size: Unknown,
				})
				m.topics[l.name] = t
			}
		}
	}
	err := b.fetchPolled(ctx, m, layout)
	b.Silent = err != nil
	if err == nil {
		b.mirror.Set(m.report())
	}
}

// fetchPolled stops at the first error, because an incomplete result is not used.
func (b *broker) fetchPolled(ctx context.Context, m *polled, layout []*topicLayout) error {
	if !b.clusterOnly {
		if err := b.fetchGroups(ctx, m, layout); err != nil {
			return err
		}
	}
	if err := b.fetchSizes(ctx, m); err != nil {
		return err
	}
	for _, query := range offsetQueries {
		if err := b.listOffsets(ctx, m, layout, query); err != nil {
			return err
		}
	}
	return b.markBelowMinISR(ctx, m, layout)
}

// offsetQuery is a ListOffsets request, and the field of a replica that gets its result.
type offsetQuery struct {
	timestamp int64
	isolation int8
	field     func(*activity.Replica) *int64
}

const (
	latest, earliest       = -1, -2
	uncommitted, committed = 0, 1
)

var offsetQueries = []offsetQuery{
	{earliest, uncommitted, func(r *activity.Replica) *int64 { return &r.Start }},
	{latest, uncommitted, func(r *activity.Replica) *int64 { return &r.End }},
	{latest, committed, func(r *activity.Replica) *int64 { return &r.Stable }},
}

// polled is what Kafka's requests have found on one broker.
type polled struct {
	topics map[string]*activity.Topic
	groups map[string]*activity.Group
}

func (m *polled) report() *activity.Report {
	r := new(activity.Report)
	for _, t := range m.topics {
		r.AddTopic(t)
	}
	for _, g := range m.groups {
		r.AddGroup(g)
	}
	return r
}

func (b *broker) fetchSizes(ctx context.Context, m *polled) error {
	if len(b.Disks) == 0 {
		// The user may not describe the log directories.
		return nil
	}
	resp, err := new(kmsg.DescribeLogDirsRequest).RequestWith(ctx, b)
	if err != nil {
		return err
	}
	b.setDisks(resp.Dirs, time.Now())
	for i, d := range resp.Dirs {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				if r := m.topics[t.Topic].Replica(p.Partition); r != nil && !p.IsFuture {
					r.Dir, r.Size = int16(i), p.Size
				}
			}
		}
	}
	return nil
}

// listOffsets sets a field of each replica that the broker leads.
func (b *broker) listOffsets(ctx context.Context, m *polled, layout []*topicLayout, query offsetQuery) error {
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = query.isolation
	for _, l := range layout {
		t := kmsg.ListOffsetsRequestTopic{Topic: l.name}
		for i, a := range l.partitions {
			if a.Leader == b.ID {
				t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{
					Partition: int32(i), CurrentLeaderEpoch: -1, Timestamp: query.timestamp,
				})
			}
		}
		if len(t.Partitions) > 0 {
			req.Topics = append(req.Topics, t)
		}
	}
	resp, err := req.RequestWith(ctx, b)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if r := m.topics[t.Topic].Replica(p.Partition); r != nil && p.ErrorCode == 0 {
				*query.field(r) = p.Offset
			}
		}
	}
	return nil
}

func (b *broker) markBelowMinISR(ctx context.Context, m *polled, layout []*topicLayout) error {
	lagging := slices.DeleteFunc(slices.Clone(layout), func(l *topicLayout) bool {
		return !slices.ContainsFunc(l.partitions, func(a *Assignment) bool { return a.Leader == b.ID && len(a.OutOfSync) > 0 })
	})
	settings, err := topicSettings(ctx, b, lagging, "min.insync.replicas")
	b.minISRUnknown = false
	for _, l := range lagging {
		least, _ := strconv.Atoi(settings[l.name]["min.insync.replicas"]) // 0 if it may not be described
		b.minISRUnknown = b.minISRUnknown || least == 0
		for i, a := range l.partitions {
			if r := m.topics[l.name].Replica(int32(i)); r != nil {
				r.BelowMinISR = len(a.ISR) < min(least, len(a.Replicas)-len(a.Adding))
			}
		}
	}
	return err
}

// topicSettings returns some settings by topic.
func topicSettings(
	ctx context.Context, from kmsg.Requestor, topics []*topicLayout, names ...string,
) (map[string]map[string]string, error) {
	all, req := map[string]map[string]string{}, kmsg.NewPtrDescribeConfigsRequest()
	if len(topics) == 0 {
		return all, nil
	}
	for _, t := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.name, ConfigNames: names,
		})
	}
	resp, err := req.RequestWith(ctx, from)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		all[r.ResourceName] = map[string]string{}
		for _, c := range r.Configs {
			all[r.ResourceName][c.Name] = *cmp.Or(c.Value, new(string))
		}
	}
	return all, nil
}

// fetchRetentions reads the retention of new topics, and of all once a minute.
func (c *collector) fetchRetentions(ctx context.Context, from kmsg.Requestor) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	if time.Since(c.retentionsAt) > time.Minute {
		c.retentions, c.retentionsAt = map[string]int64{}, time.Now()
	}
	missing := slices.DeleteFunc(slices.Clone(c.layout.topics), func(l *topicLayout) bool { return c.retentions[l.name] != 0 })
	all, _ := topicSettings(ctx, from, missing, "retention.ms", "cleanup.policy") // After an error, the next round tries again.
	for topic, settings := range all {
		switch ms, err := strconv.ParseInt(settings["retention.ms"], 10, 64); {
		case err != nil:
			c.retentions[topic] = Unknown
		case ms >= 0 && ms < math.MaxInt64 && strings.Contains(settings["cleanup.policy"], "delete"):
			c.retentions[topic] = max(ms, 1)
		case strings.Contains(settings["cleanup.policy"], "compact"):
			c.retentions[topic] = activity.Compacted
		default:
			c.retentions[topic] = activity.Forever
		}
	}
}
