// SPDX-License-Identifier: Apache-2.0

package authorizer

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
	"gregor/internal/security/acl"
)

var groupRefused = kerr.GroupAuthorizationFailed.Code

func (c check) joinGroup(q *kmsg.JoinGroupRequest) kmsg.Response {
	return c.needsGroup(q, acl.Read, q.Group)
}
func (c check) heartbeat(q *kmsg.HeartbeatRequest) kmsg.Response {
	return c.needsGroup(q, acl.Read, q.Group)
}
func (c check) leaveGroup(q *kmsg.LeaveGroupRequest) kmsg.Response {
	return c.needsGroup(q, acl.Read, q.Group)
}

func (c check) syncGroup(q *kmsg.SyncGroupRequest) kmsg.Response {
	if q.Version >= 5 && (q.ProtocolType == nil || q.Protocol == nil) {
		return Refuse(q, kerr.InconsistentGroupProtocol) // As in Kafka, this error comes first.
	}
	return c.needsGroup(q, acl.Read, q.Group)
}

func (c check) addPartitions(q *kmsg.AddPartitionsToTxnRequest) kmsg.Response {
	if q.Version < 4 { // the handler checks the topics
		return c.needsTransaction(q, q.TransactionalID)
	}
	return c.needsCluster(q, acl.ClusterAction)
}

func (c check) addOffsets(q *kmsg.AddOffsetsToTxnRequest) kmsg.Response {
	if refused := c.needsTransaction(q, q.TransactionalID); refused != nil {
		return refused
	}
	return c.needsGroup(q, acl.Read, q.Group)
}

func (c check) endTransaction(q *kmsg.EndTxnRequest) kmsg.Response {
	return c.needsTransaction(q, q.TransactionalID)
}

func (c check) writeMarkers(q *kmsg.WriteTxnMarkersRequest) kmsg.Response {
	if c.quietly().cluster(acl.Alter) {
		return nil
	}
	return c.needsCluster(q, acl.ClusterAction)
}

func (c check) needsCluster(req kmsg.Request, op acl.Operation) kmsg.Response {
	if c.cluster(op) {
		return nil
	}
	return Refuse(req, needs(kerr.ClusterAuthorizationFailed, op, "the cluster"))
}

func (c check) needsGroup(req kmsg.Request, op acl.Operation, group string) kmsg.Response {
	if c.May(acl.Group, op, group) {
		return nil
	}
	return Refuse(req, kerr.GroupAuthorizationFailed)
}

func (c check) needsTransaction(req kmsg.Request, id string) kmsg.Response {
	if c.May(acl.TransactionalID, acl.Write, id) {
		return nil
	}
	return Refuse(req, kerr.TransactionalIDAuthorizationFailed)
}

func (c check) initProducer(q *kmsg.InitProducerIDRequest) kmsg.Response {
	switch {
	case q.TransactionalID != nil:
		return c.needsTransaction(q, *q.TransactionalID)
	case c.MayWriteSomeTopic() || c.cluster(acl.IdempotentWrite):
		return nil
	}
	return Refuse(q, kerr.ClusterAuthorizationFailed)
}

// The key types of FindCoordinator that clients use.
const (
	groupKey       = 0
	transactionKey = 1
)

func (c check) findCoordinator(q *kmsg.FindCoordinatorRequest) (kmsg.Response, func(kmsg.Response)) {
	var err *kerr.Error
	var resource acl.ResourceType
	switch q.CoordinatorType {
	case groupKey:
		err, resource = kerr.GroupAuthorizationFailed, acl.Group
	case transactionKey:
		err, resource = kerr.TransactionalIDAuthorizationFailed, acl.TransactionalID
	default:
		return c.findOtherCoordinator(q), nil
	}
	if q.Version < 4 {
		if c.May(resource, acl.Describe, q.CoordinatorKey) {
			return nil, nil
		}
		r := Refuse(q, err).(*kmsg.FindCoordinatorResponse)
		r.NodeID, r.Port, r.ErrorMessage = -1, -1, &err.Description
		return r, nil
	}
	refused := take(&q.CoordinatorKeys, func(key *string) bool { return !c.May(resource, acl.Describe, *key) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.FindCoordinatorResponse)
		for _, key := range refused {
			r.Coordinators = append(r.Coordinators, kmsg.FindCoordinatorResponseCoordinator{
				Key:          key,
				NodeID:       -1,
				Port:         -1,
				ErrorCode:    err.Code,
				ErrorMessage: new(string),
			})
		}
	}
}

func (c check) describeGroups(q *kmsg.DescribeGroupsRequest) (kmsg.Response, func(kmsg.Response)) {
	refused := take(&q.Groups, func(id *string) bool { return !c.May(acl.Group, acl.Describe, *id) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.DescribeGroupsResponse)
		for _, id := range refused {
			g := kmsg.NewDescribeGroupsResponseGroup()
			g.Group, g.ErrorCode = id, groupRefused
			r.Groups = append(r.Groups, g)
		}
	}
}

func (c check) listGroups(q *kmsg.ListGroupsRequest) (kmsg.Response, func(kmsg.Response)) {
	c = c.quietly()
	if c.cluster(acl.Describe) {
		return nil, nil
	}

	// Our tags return more than groups. TagAddedPartitions only confirms a behaviour of the broker, so it needs no right.
	asksForBehaviour := extension.Has(&q.UnknownTags, extension.TagAddedPartitions)
	q.UnknownTags = kmsg.Tags{}
	if asksForBehaviour {
		q.UnknownTags.Set(extension.TagAddedPartitions, nil)
	}
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.ListGroupsResponse)
		r.Groups = slices.DeleteFunc(r.Groups, func(g kmsg.ListGroupsResponseGroup) bool {
			return !c.May(acl.Group, acl.Describe, g.Group)
		})
	}
}

func (c check) deleteGroups(q *kmsg.DeleteGroupsRequest) (kmsg.Response, func(kmsg.Response)) {
	refused := take(&q.Groups, func(id *string) bool { return !c.May(acl.Group, acl.Delete, *id) })
	slices.Sort(refused)
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.DeleteGroupsResponse)
		for _, id := range slices.Compact(refused) {
			r.Groups = append(r.Groups, kmsg.DeleteGroupsResponseGroup{Group: id, ErrorCode: groupRefused})
		}
	}
}

func (c check) commitOffsets(q *kmsg.OffsetCommitRequest) (kmsg.Response, func(kmsg.Response)) {
	if refused := c.needsGroup(q, acl.Read, q.Group); refused != nil {
		return refused, nil
	}
	var unknown []kmsg.OffsetCommitRequestTopic
	if q.Version >= 10 {
		unknown = take(&q.Topics, func(t *kmsg.OffsetCommitRequestTopic) bool { return c.isUnknown(&t.Topic, t.TopicID) })
	}
	refused := take(&q.Topics, func(t *kmsg.OffsetCommitRequestTopic) bool { return !c.May(acl.Topic, acl.Read, t.Topic) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.OffsetCommitResponse)
		r.Topics = append(r.Topics, refusedCommits(unknown, kerr.UnknownTopicID.Code)...)
		r.Topics = append(r.Topics, refusedCommits(refused, topicRefused)...)
	}
}

func (c check) commitInTransaction(q *kmsg.TxnOffsetCommitRequest) (kmsg.Response, func(kmsg.Response)) {
	if refused := c.needsTransaction(q, q.TransactionalID); refused != nil {
		return refused, nil
	}
	if refused := c.needsGroup(q, acl.Read, q.Group); refused != nil {
		return refused, nil
	}
	var unknown []kmsg.TxnOffsetCommitRequestTopic
	if q.Version >= 6 {
		unknown = take(&q.Topics, func(t *kmsg.TxnOffsetCommitRequestTopic) bool { return c.isUnknown(&t.Topic, t.TopicID) })
	}
	refused := take(&q.Topics, func(t *kmsg.TxnOffsetCommitRequestTopic) bool { return !c.May(acl.Topic, acl.Read, t.Topic) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.TxnOffsetCommitResponse)
		r.Topics = append(r.Topics, refusedTxnCommits(unknown, kerr.UnknownTopicID.Code)...)
		r.Topics = append(r.Topics, refusedTxnCommits(refused, topicRefused)...)
	}
}

// isUnknown sets the name of a topic that newer versions identify by its id, and tells whether there is
// none. The handler must not see the id then, because a topic may get it meanwhile.
func (c check) isUnknown(name *string, id [16]byte) bool {
	*name = c.nameOf(id)
	return *name == ""
}

func (c check) deleteOffsets(q *kmsg.OffsetDeleteRequest) (kmsg.Response, func(kmsg.Response)) {
	if refused := c.needsGroup(q, acl.Delete, q.Group); refused != nil {
		return refused, nil
	}
	refused := take(&q.Topics, func(t *kmsg.OffsetDeleteRequestTopic) bool { return !c.May(acl.Topic, acl.Read, t.Topic) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.OffsetDeleteResponse)
		if r.ErrorCode != 0 {
			return
		}
		for _, t := range refused {
			rt := kmsg.OffsetDeleteResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				rt.Partitions = append(rt.Partitions, kmsg.OffsetDeleteResponseTopicPartition{
					Partition: p.Partition,
					ErrorCode: topicRefused,
				})
			}
			r.Topics = append(r.Topics, rt)
		}
	}
}

func (c check) describeTransactions(q *kmsg.DescribeTransactionsRequest) (kmsg.Response, func(kmsg.Response)) {
	refused := take(&q.TransactionalIDs, func(id *string) bool { return !c.May(acl.TransactionalID, acl.Describe, *id) })
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.DescribeTransactionsResponse)
		for i := range r.TransactionStates {
			t := &r.TransactionStates[i]
			t.Topics = slices.DeleteFunc(t.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool {
				return c.quietly().isHidden(t.Topic)
			})
		}
		for _, id := range refused {
			t := kmsg.NewDescribeTransactionsResponseTransactionState()
			t.TransactionalID, t.ErrorCode = id, kerr.TransactionalIDAuthorizationFailed.Code
			r.TransactionStates = append(r.TransactionStates, t)
		}
	}
}

func (c check) listTransactions(q *kmsg.ListTransactionsRequest) (kmsg.Response, func(kmsg.Response)) {
	c = c.quietly()
	if q.UnknownTags.Len() > 0 && !c.cluster(acl.Describe) {
		q.UnknownTags = kmsg.Tags{} // ours, which return more than transactions
	}
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.ListTransactionsResponse)
		r.TransactionStates = slices.DeleteFunc(r.TransactionStates, func(t kmsg.ListTransactionsResponseTransactionState) bool {
			return !c.May(acl.TransactionalID, acl.Describe, t.TransactionalID)
		})
	}
}
