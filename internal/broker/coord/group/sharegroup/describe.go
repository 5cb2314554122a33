// SPDX-License-Identifier: Apache-2.0

package sharegroup

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/group/record"
)

// Describe describes the group for ShareGroupDescribe.
func (g *Group) Describe() kmsg.ShareGroupDescribeResponseGroup {
	d := kmsg.NewShareGroupDescribeResponseGroup()
	d.GroupID = g.id
	d.GroupState = g.StateName()
	d.GroupEpoch = g.epoch
	d.AssignmentEpoch = g.target.Epoch
	d.Assignor = assignorName
	for _, id := range g.memberIDs() {
		m, has := g.members[id], g.currentOf(id)
		dm := kmsg.ShareGroupDescribeResponseGroupMember{
			MemberID: id, RackID: m.RackID, MemberEpoch: has.Epoch, ClientID: m.ClientID, ClientHost: m.ClientHost,
			SubscribedTopicNames: m.TopicNames,
		}
		for _, p := range has.Assigned {
			if t := g.image().TopicByID(p.TopicID); t != nil {
				dm.Assignment.TopicPartitions = append(dm.Assignment.TopicPartitions,
					kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{
						TopicID: t.ID, Topic: t.Name, Partitions: p.Partitions,
					})
			}
		}
		d.Members = append(d.Members, dm)
	}
	return d
}

// Initialized returns the partitions that have a state.
func (g *Group) Initialized() []record.ShareTopic { return g.topics.initialized.list(g.image()) }
