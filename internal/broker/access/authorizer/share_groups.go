// SPDX-License-Identifier: Apache-2.0

package authorizer

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/acl"
)

func (c check) shareHeartbeat(q *kmsg.ShareGroupHeartbeatRequest) kmsg.Response {
	refused := c.needsGroup(q, acl.Read, q.GroupID)
	if refused == nil && slices.ContainsFunc(q.SubscribedTopicNames, c.isHidden) {
		return Refuse(q, kerr.TopicAuthorizationFailed)
	}
	return refused
}

// findOtherCoordinator lets only brokers look for share coordinators.
//
// Differs from Kafka, which refuses unknown types of keys as invalid for everybody: here they need the same right.
func (c check) findOtherCoordinator(q *kmsg.FindCoordinatorRequest) kmsg.Response {
	if c.cluster(acl.ClusterAction) {
		return nil
	}

	r, err := &kmsg.FindCoordinatorResponse{Version: q.Version}, kerr.ClusterAuthorizationFailed
	if q.Version < 4 {
		r.ErrorCode, r.NodeID, r.Port = err.Code, -1, -1
	}
	for _, key := range q.CoordinatorKeys {
		r.Coordinators = append(r.Coordinators, kmsg.FindCoordinatorResponseCoordinator{
			Key:          key,
			NodeID:       -1,
			Port:         -1,
			ErrorCode:    err.Code,
			ErrorMessage: &err.Description,
		})
	}
	return r
}

// describeShareGroups hides a whole group if a member has a topic that the client may not know of.
func (c check) describeShareGroups(q *kmsg.ShareGroupDescribeRequest) (kmsg.Response, func(kmsg.Response)) {
	refuse := func(id string, code int16, why *string) kmsg.ShareGroupDescribeResponseGroup {
		return kmsg.ShareGroupDescribeResponseGroup{
			GroupID:              id,
			ErrorCode:            code,
			ErrorMessage:         why,
			AuthorizedOperations: acl.OperationsNotRequested,
		}
	}
	hasHidden := func(m kmsg.ShareGroupDescribeResponseGroupMember) bool {
		return slices.ContainsFunc(
			m.Assignment.TopicPartitions,
			func(t kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition) bool {
				return c.isHidden(t.Topic)
			},
		)
	}
	refused := take(&q.GroupIDs, func(id *string) bool { return !c.May(acl.Group, acl.Describe, *id) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.ShareGroupDescribeResponse)
		for i, g := range r.Groups {
			if slices.ContainsFunc(g.Members, hasHidden) {
				r.Groups[i] = refuse(g.GroupID, topicRefused, kmsg.StringPtr("The group has topics that the client may not describe."))
			}
		}
		for _, id := range refused {
			r.Groups = append(r.Groups, refuse(id, groupRefused, nil))
		}
	}
}

// describeShareOffsets refuses hidden topics that the request names, and omits other hidden ones.
func (c check) describeShareOffsets(q *kmsg.DescribeShareGroupOffsetsRequest) (kmsg.Response, func(kmsg.Response)) {
	refused := take(&q.Groups, func(g *kmsg.DescribeShareGroupOffsetsRequestGroup) bool {
		return !c.May(acl.Group, acl.Describe, g.GroupID)
	})
	hidden := map[string][]kmsg.DescribeShareGroupOffsetsResponseGroupTopic{}
	for i := range q.Groups {
		g := &q.Groups[i]
		for _, t := range take(&g.Topics, func(t *kmsg.DescribeShareGroupOffsetsRequestGroupTopic) bool { return c.isHidden(t.Topic) }) {
			rt := kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				rt.Partitions = append(rt.Partitions, kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{
					Partition:    p,
					StartOffset:  -1,
					Lag:          -1,
					ErrorCode:    topicRefused,
					ErrorMessage: &kerr.TopicAuthorizationFailed.Description,
				})
			}
			hidden[g.GroupID] = append(hidden[g.GroupID], rt)
		}
	}
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.DescribeShareGroupOffsetsResponse)
		for i := range r.Groups {
			if g := &r.Groups[i]; g.ErrorCode == 0 {
				take(&g.Topics, func(t *kmsg.DescribeShareGroupOffsetsResponseGroupTopic) bool { return c.quietly().isHidden(t.Topic) })
				g.Topics = append(g.Topics, hidden[g.GroupID]...)
				delete(hidden, g.GroupID)
			}
		}
		for _, g := range refused {
			r.Groups = append(r.Groups, kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: g.GroupID, ErrorCode: groupRefused})
		}
	}
}

func (c check) alterShareOffsets(q *kmsg.AlterShareGroupOffsetsRequest) (kmsg.Response, func(kmsg.Response)) {
	if refused := c.needsGroup(q, acl.Read, q.GroupID); refused != nil {
		return refused, nil
	}
	refused := take(&q.Topics, func(t *kmsg.AlterShareGroupOffsetsRequestTopic) bool { return !c.May(acl.Topic, acl.Read, t.Topic) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.AlterShareGroupOffsetsResponse)
		for _, t := range refused {
			// Differs from Kafka, which tells the id of the topic, and so that it exists.
			rt := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				rt.Partitions = append(rt.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{
					Partition: p.Partition, ErrorCode: topicRefused, ErrorMessage: &kerr.TopicAuthorizationFailed.Description,
				})
			}
			r.Topics = append(r.Topics, rt)
		}
	}
}

func (c check) deleteShareOffsets(q *kmsg.DeleteShareGroupOffsetsRequest) (kmsg.Response, func(kmsg.Response)) {
	if refused := c.needsGroup(q, acl.Delete, q.GroupID); refused != nil {
		return refused, nil
	}
	refused := take(&q.Topics, func(t *kmsg.DeleteShareGroupOffsetsRequestTopic) bool { return !c.May(acl.Topic, acl.Read, t.Topic) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.DeleteShareGroupOffsetsResponse)
		for _, t := range refused {
			r.Topics = append(r.Topics, kmsg.DeleteShareGroupOffsetsResponseTopic{
				Topic: t.Topic, ErrorCode: topicRefused, ErrorMessage: &kerr.TopicAuthorizationFailed.Description,
			})
		}
	}
}
