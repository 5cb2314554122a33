// SPDX-License-Identifier: Apache-2.0

package consumer

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

// The member types of ConsumerGroupDescribe.
const (
	classicMember  = 0
	consumerMember = 1
)

// Describe fills in the response of ConsumerGroupDescribe.
func (g *Group) Describe() kmsg.ConsumerGroupDescribeResponseGroup {
	d := kmsg.NewConsumerGroupDescribeResponseGroup()
	d.Group = g.id
	d.State = g.StateName()
	d.Epoch = g.epoch
	d.AssignmentEpoch = g.targetEpoch
	members := (&step{g: g}).members()
	d.AssignorName = g.preferredAssignor(members)
	for _, m := range members {
		dm := kmsg.NewConsumerGroupDescribeResponseGroupMember()
		dm.MemberID, dm.InstanceID, dm.RackID, dm.MemberEpoch = m.ID, m.Instance, m.Rack, m.Epoch
		dm.ClientID, dm.ClientHost = m.ClientID, m.ClientHost
		dm.SubscribedTopics, dm.SubscribedTopicRegex = m.Topics, m.Pattern
		dm.Assignment.TopicPartitions = g.cluster.named(m.Assigned.union(m.Revoking))
		dm.TargetAssignment.TopicPartitions = g.cluster.named(g.targets[m.ID])
		dm.MemberType = consumerMember
		if m.Classic != nil {
			dm.MemberType = classicMember
		}
		d.Members = append(d.Members, dm)
	}
	return d
}

// named lists the partitions of the topics that exist.
func (c *Cluster) named(ps Partitions) []kmsg.AssignmentTopicPartition {
	var all []kmsg.AssignmentTopicPartition
	ps.byTopic(func(topic meta.UUID, indexes []int32) {
		if t := c.Image.TopicByID(topic); t != nil {
			all = append(all, kmsg.AssignmentTopicPartition{TopicID: topic, Topic: t.Name, Partitions: indexes})
		}
	})
	return all
}
