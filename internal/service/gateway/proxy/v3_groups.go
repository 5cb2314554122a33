// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

// group is a consumer group of either protocol.
type group struct {
	id, state, assignor string
	simple              bool
	coordinator         int32
	members             []member
}

type member struct {
	id, clientID string
	instanceID   *string
	partitions   kadm.TopicsSet
}

// describeGroups tries the request of KIP-848 first, and the classic one for the groups that it does not know.
func (c *call) describeGroups(ids []string) (groups []group, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	c.awaitCoordinator()
	modern, _ := c.admin.DescribeConsumerGroups(c.ctx, ids...)
	var rest []string
	for _, id := range ids {
		if d, ok := modern[id]; ok && d.Err == nil {
			groups = append(groups, modernGroup(d))
		} else {
			rest = append(rest, id)
		}
	}
	if rest == nil {
		return groups, nil
	}
	classic, err := c.admin.DescribeGroups(c.ctx, rest...)
	for _, d := range classic {
		if d.Err != nil && codeOf(d.Err) != http.StatusNotFound {
			return nil, d.Err
		}
		if d.Err == nil && d.State != "Dead" && cmp.Or(d.ProtocolType, "consumer") == "consumer" {
			groups = append(groups, classicGroup(d))
		}
	}
	slices.SortFunc(groups, func(a, b group) int { return cmp.Compare(a.id, b.id) })
	return groups, err
}

func modernGroup(d kadm.DescribedConsumerGroup) group {
	g := group{id: d.Group, state: d.State, assignor: d.AssignorName, coordinator: d.Coordinator.NodeID}
	for _, m := range d.Members {
		g.members = append(g.members, member{m.MemberID, m.ClientID, m.InstanceID, m.Assignment})
	}
	return g
}

func classicGroup(d kadm.DescribedGroup) group {
	g := group{id: d.Group, state: d.State, assignor: d.Protocol, simple: d.ProtocolType == "", coordinator: d.Coordinator.NodeID}
	for _, m := range d.Members {
		var assigned kadm.TopicsSet
		if a, ok := m.Assigned.AsConsumer(); ok {
			for _, t := range a.Topics {
				assigned.Add(t.Topic, t.Partitions...)
			}
		}
		g.members = append(g.members, member{m.MemberID, m.ClientID, m.InstanceID, assigned})
	}
	return g
}

func (c *call) describeGroup() (group, error) {
	groups, err := c.describeGroups([]string{c.path("group")})
	if len(groups) == 0 {
		return group{}, cmp.Or[error](err, errorf(http.StatusNotFound, "Consumer group %.300s cannot be found.", c.path("group")))
	}
	return groups[0], err
}

func (g group) path(below ...any) string { return pathOf("consumer-groups", g.id) + pathOf(below...) }

func loadGroups(c *call) (list []resource, err error) {
	ids := []string{c.path("group")}
	if ids[0] == "" {
		listed, err := c.admin.ListGroups(c.ctx)
		if err != nil {
			return nil, err
		}
		ids = listed.Groups()
	}
	groups, err := c.describeGroups(ids)
	for _, g := range groups {
		list = append(list, resource{g.path(), object{
			"consumer_group_id": g.id, "is_simple": g.simple, "partition_assignor": g.assignor,
			"state":       strings.ToUpper(strings.Replace(g.state, "Rebalance", "_Rebalance", 1)),
			"coordinator": c.related(pathOf("brokers", g.coordinator)), "consumers": c.related(g.path("consumers")), "lag_summary": c.related(g.path("lag-summary")),
		}})
	}
	return list, err
}

func loadConsumers(c *call) (list []resource, err error) {
	g, err := c.describeGroup()
	for _, m := range g.members {
		list = append(list, resource{g.path("consumers", m.id), object{
			"consumer_group_id": g.id, "consumer_id": m.id, "instance_id": m.instanceID, "client_id": m.clientID,
			"assignments": c.related(g.path("consumers", m.id, "assignments")),
		}})
	}
	return list, err
}

func loadAssignments(c *call) (list []resource, err error) {
	g, err := c.describeGroup()
	id := c.path("consumer")
	i := slices.IndexFunc(g.members, func(m member) bool { return m.id == id })
	if i < 0 {
		return nil, cmp.Or[error](err, errorf(http.StatusNotFound, "Consumer %.300s cannot be found.", id))
	}
	g.members[i].partitions.Sorted().Each(func(topic string, index int32) {
		partition := pathOf(topic, "partitions", index)
		list = append(list, resource{g.path("consumers", id, "assignments") + partition, object{
			"consumer_group_id": g.id, "consumer_id": id, "topic_name": topic, "partition_id": index,
			"partition": c.related("/topics" + partition), "lag": c.related(g.path("lags") + partition),
		}})
	})
	return list, err
}

// loadLags has the partitions with a committed offset, also those that no member reads now.
func loadLags(c *call) (list []resource, err error) {
	g, err := c.describeGroup()
	if err != nil {
		return nil, err
	}
	committed, err := c.committedOffsets()
	if err != nil {
		return nil, err
	}
	current, readers := offsets{}, map[partition]member{}
	committed.Each(func(o kadm.OffsetResponse) { current[partition{o.Topic, o.Partition}] = o.At })
	for _, m := range g.members {
		m.partitions.Each(func(topic string, index int32) { readers[partition{topic, index}] = m })
	}
	partitions := slices.SortedFunc(maps.Keys(current), comparePartitions)
	ends, err := listOffsets(c.ctx, c.kafka, partitions, latest, false)
	for _, p := range partitions {
		list = append(list, resource{g.path("lags", p.Topic, "partitions", p.Partition), object{
			"consumer_group_id": g.id, "topic_name": p.Topic, "partition_id": p.Partition,
			"consumer_id": readers[p].id, "instance_id": readers[p].instanceID, "client_id": readers[p].clientID,
			"current_offset": current[p], "log_end_offset": ends[p], "lag": max(ends[p]-current[p], 0),
		}})
	}
	return list, err
}

func getLagSummary(c *call) (any, error) {
	lags, err := loadLags(c)
	if err != nil || len(lags) == 0 {
		return nil, cmp.Or[error](err, errorf(http.StatusNotFound, "The group has no committed offsets."))
	}
	worst, total := lags[0].fields, int64(0)
	for _, l := range lags {
		lag := l.fields["lag"].(int64)
		total += lag
		if lag > worst["lag"].(int64) {
			worst = l.fields
		}
	}
	g := group{id: c.path("group")}
	summary := object{
		"consumer_group_id": g.id, "total_lag": total, "max_lag": worst["lag"], "max_lag_consumer": c.related(g.path("consumers", worst["consumer_id"])),
		"max_lag_partition": c.related(pathOf("topics", worst["topic_name"], "partitions", worst["partition_id"])),
	}
	for _, name := range []string{"consumer_id", "instance_id", "client_id", "topic_name", "partition_id"} {
		summary["max_lag_"+name] = worst[name]
	}
	return c.render("KafkaConsumerGroupLagSummary", resource{g.path("lag-summary"), summary}), nil
}
