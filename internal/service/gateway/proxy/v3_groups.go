// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/client/admin"
)

// describeGroups leaves out the ids that are no consumer groups, and the groups with a topic that the
// identity may not describe.
func (c *call) describeGroups(ids []string) ([]*admin.Group, error) {
	c.awaitCoordinator()
	described, err := admin.DescribeConsumerGroups(c.ctx, c.kafka, ids)
	if err != nil {
		return nil, err
	}
	var groups []*admin.Group
	for _, g := range described {
		switch {
		case g.Missing(), errors.Is(g.Err, kerr.TopicAuthorizationFailed):
		case g.Err != nil:
			return nil, g.Err
		case g.Protocol == "consumer" || isSimple(g):
			g.SortMembers()
			groups = append(groups, g)
		}
	}
	return groups, nil
}

// isSimple reports whether a group only commits offsets.
func isSimple(g *admin.Group) bool { return g.Protocol == "" }

// describeGroup describes the group of the path.
func (c *call) describeGroup() (*admin.Group, error) {
	groups, err := c.describeGroups([]string{c.path("group")})
	if err != nil {
		return nil, err
	}
	if len(groups) == 0 {
		return nil, errorf(http.StatusNotFound, "Consumer group %.300s cannot be found.", c.path("group"))
	}
	return groups[0], nil
}

func pathInGroup(id string, below ...any) string {
	return pathOf("consumer-groups", id) + pathOf(below...)
}

// groupIDs returns the group of the path, or else all groups.
func (c *call) groupIDs() ([]string, error) {
	if id := c.path("group"); id != "" {
		return []string{id}, nil
	}
	listed, err := admin.ListGroups(c.ctx, c.kafka, nil, nil)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, g := range listed {
		ids = append(ids, g.Group)
	}
	return ids, nil
}

func loadGroups(c *call) ([]resource, error) {
	ids, err := c.groupIDs()
	if err != nil {
		return nil, err
	}
	groups, err := c.describeGroups(ids)
	if err != nil {
		return nil, err
	}
	var list []resource
	for _, g := range groups {
		list = append(list, resource{pathInGroup(g.ID), object{
			"consumer_group_id":  g.ID,
			"is_simple":          isSimple(g),
			"partition_assignor": g.Assignor,
			"state":              strings.ToUpper(strings.Replace(g.State, "Rebalance", "_Rebalance", 1)),
			"coordinator":        c.related(pathOf("brokers", g.Coordinator.NodeID)),
			"consumers":          c.related(pathInGroup(g.ID, "consumers")),
			"lag_summary":        c.related(pathInGroup(g.ID, "lag-summary")),
		}})
	}
	return list, nil
}

func loadConsumers(c *call) ([]resource, error) {
	g, err := c.describeGroup()
	if err != nil {
		return nil, err
	}
	var list []resource
	for _, m := range g.Members {
		list = append(list, resource{pathInGroup(g.ID, "consumers", m.ID), object{
			"consumer_group_id": g.ID, "consumer_id": m.ID, "instance_id": m.InstanceID, "client_id": m.Client,
			"assignments": c.related(pathInGroup(g.ID, "consumers", m.ID, "assignments")),
		}})
	}
	return list, nil
}

func loadAssignments(c *call) ([]resource, error) {
	g, err := c.describeGroup()
	if err != nil {
		return nil, err
	}
	id := c.path("consumer")
	i := slices.IndexFunc(g.Members, func(m admin.Member) bool { return m.ID == id })
	if i < 0 {
		return nil, errorf(http.StatusNotFound, "Consumer %.300s cannot be found.", id)
	}
	var list []resource
	g.Members[i].Assigned.Sorted().Each(func(topic string, index int32) {
		partition := pathOf(topic, "partitions", index)
		list = append(list, resource{pathInGroup(g.ID, "consumers", id, "assignments") + partition, object{
			"consumer_group_id": g.ID, "consumer_id": id, "topic_name": topic, "partition_id": index,
			"partition": c.related("/topics" + partition), "lag": c.related(pathInGroup(g.ID, "lags") + partition),
		}})
	})
	return list, nil
}

// partitionLag is the progress of a group in one partition.
type partitionLag struct {
	partition
	reader       admin.Member // It is the zero value if no member reads the partition now.
	current, end int64
}

func (l partitionLag) lag() int64 { return max(l.end-l.current, 0) }

// lags returns the partitions in which the group of the path has committed an offset, in order.
func (c *call) lags() ([]partitionLag, error) {
	g, err := c.describeGroup()
	if err != nil {
		return nil, err
	}
	committed, err := c.committedOffsets()
	if err != nil {
		return nil, err
	}
	current := offsets{}
	committed.Each(func(o kadm.OffsetResponse) { current[partition{o.Topic, o.Partition}] = o.At })
	readers := map[partition]admin.Member{}
	for _, m := range g.Members {
		m.Assigned.Each(func(topic string, index int32) { readers[partition{topic, index}] = m })
	}
	partitions := slices.SortedFunc(maps.Keys(current), comparePartitions)
	ends, err := listOffsets(c.ctx, c.kafka, partitions, latest, false)
	if err != nil {
		return nil, err
	}
	var lags []partitionLag
	for _, p := range partitions {
		lags = append(lags, partitionLag{partition: p, reader: readers[p], current: current[p], end: ends[p]})
	}
	return lags, nil
}

func loadLags(c *call) ([]resource, error) {
	lags, err := c.lags()
	if err != nil {
		return nil, err
	}
	id := c.path("group")
	var list []resource
	for _, l := range lags {
		list = append(list, resource{pathInGroup(id, "lags", l.Topic, "partitions", l.Partition), object{
			"consumer_group_id": id, "topic_name": l.Topic, "partition_id": l.Partition,
			"consumer_id": l.reader.ID, "instance_id": l.reader.InstanceID, "client_id": l.reader.Client,
			"current_offset": l.current, "log_end_offset": l.end, "lag": l.lag(),
		}})
	}
	return list, nil
}

func getLagSummary(c *call) (any, error) {
	lags, err := c.lags()
	if err != nil {
		return nil, err
	}
	if len(lags) == 0 {
		return nil, errorf(http.StatusNotFound, "The group has no committed offsets.")
	}
	var total int64
	for _, l := range lags {
		total += l.lag()
	}
	worst := slices.MaxFunc(lags, func(a, b partitionLag) int { return cmp.Compare(a.lag(), b.lag()) })
	id := c.path("group")
	return c.render("KafkaConsumerGroupLagSummary", resource{pathInGroup(id, "lag-summary"), object{
		"consumer_group_id":    id,
		"total_lag":            total,
		"max_lag":              worst.lag(),
		"max_lag_consumer":     c.related(pathInGroup(id, "consumers", worst.reader.ID)),
		"max_lag_consumer_id":  worst.reader.ID,
		"max_lag_instance_id":  worst.reader.InstanceID,
		"max_lag_client_id":    worst.reader.Client,
		"max_lag_partition":    c.related(pathOf("topics", worst.Topic, "partitions", worst.Partition)),
		"max_lag_topic_name":   worst.Topic,
		"max_lag_partition_id": worst.Partition,
	}}), nil
}
