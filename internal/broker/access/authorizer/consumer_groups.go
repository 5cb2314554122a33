// SPDX-License-Identifier: Apache-2.0

package authorizer

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/acl"
)

// beat checks the heartbeat of a member of the consumer protocol. Topics that match its regular
// expression are checked where that is resolved.
//
// Differs from Kafka, here and for share groups: a client without rights is refused also while the feature is off,
// instead of being told so. Otherwise the handler would serve it if the feature were turned on in between.
func (c check) beat(q *kmsg.ConsumerGroupHeartbeatRequest) kmsg.Response {
	if refused := c.needsGroup(q, acl.Read, q.Group); refused != nil {
		return refused
	}
	if slices.ContainsFunc(q.SubscribedTopicNames, c.isHidden) {
		return Refuse(q, kerr.TopicAuthorizationFailed)
	}
	return nil
}

// isHidden tells whether the client may not know of a topic.
func (c check) isHidden(topic string) bool { return !c.May(acl.Topic, acl.Describe, topic) }

// describeConsumerGroups hides a whole group if one of its members has a topic that the client may
// not know of.
func (c check) describeConsumerGroups(q *kmsg.ConsumerGroupDescribeRequest) (kmsg.Response, func(kmsg.Response)) {
	refused := take(&q.Groups, func(id *string) bool { return !c.May(acl.Group, acl.Describe, *id) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.ConsumerGroupDescribeResponse)
		for i := range r.Groups {
			if g := &r.Groups[i]; slices.ContainsFunc(g.Members, c.hasHiddenTopic) {
				why := "The group has topics that the client may not describe."
				*g = refusedConsumerGroup(g.Group, kerr.TopicAuthorizationFailed.Code)
				g.ErrorMessage = &why
			}
		}
		for _, id := range refused {
			r.Groups = append(r.Groups, refusedConsumerGroup(id, groupRefused))
		}
	}
}

func (c check) hasHiddenTopic(m kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
	for _, a := range [][]kmsg.AssignmentTopicPartition{m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions} {
		if slices.ContainsFunc(a, func(t kmsg.AssignmentTopicPartition) bool { return c.isHidden(t.Topic) }) {
			return true
		}
	}
	return false
}

func refusedConsumerGroup(id string, code int16) kmsg.ConsumerGroupDescribeResponseGroup {
	g := kmsg.NewConsumerGroupDescribeResponseGroup()
	g.Group, g.ErrorCode = id, code
	return g
}
