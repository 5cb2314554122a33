// SPDX-License-Identifier: Apache-2.0

package authorizer

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/acl"
)

// rules says what each request of Kafka 4.4 needs, and who checks it. A request without a row is refused, and
// cannot get a route. The rights are in Kafka's order, and a comment names alternatives among them.
var rules = map[kmsg.Key]rule{
	// The first with transactional records.
	kmsg.Produce: inHandler(txnID(acl.Write), topic(acl.Write)),
	// Replicas the first, consumers the second.
	kmsg.Fetch:       inHandler(cluster(acl.ClusterAction), topic(acl.Read)),
	kmsg.ListOffsets: inParts(check.listOffsets, topic(acl.Describe)),
	// One of the last two to create a topic.
	kmsg.Metadata:     inHandler(topic(acl.Describe), cluster(acl.Create), topic(acl.Create)),
	kmsg.OffsetCommit: inParts(check.commitOffsets, group(acl.Read), topic(acl.Read)),
	kmsg.OffsetFetch:  inParts(check.fetchOffsets, group(acl.Describe), topic(acl.Describe)),
	// One of them, by the type of key.
	kmsg.FindCoordinator: inParts(check.findCoordinator, group(acl.Describe), txnID(acl.Describe), cluster(acl.ClusterAction)),
	kmsg.JoinGroup:       asWhole(check.joinGroup, group(acl.Read)),
	kmsg.Heartbeat:       asWhole(check.heartbeat, group(acl.Read)),
	kmsg.LeaveGroup:      asWhole(check.leaveGroup, group(acl.Read)),
	kmsg.SyncGroup:       asWhole(check.syncGroup, group(acl.Read)),
	kmsg.DescribeGroups:  inParts(check.describeGroups, group(acl.Describe)),
	// The first shows all groups.
	kmsg.ListGroups:    inParts(check.listGroups, cluster(acl.Describe), group(acl.Describe)),
	kmsg.SASLHandshake: forEverybody(),
	kmsg.ApiVersions:   forEverybody(),
	// One of the first two, the last to see the settings.
	kmsg.CreateTopics: inParts(check.createTopics, cluster(acl.Create), topic(acl.Create), topic(acl.DescribeConfigs)).forwarded(),
	// The first, or the other two.
	kmsg.DeleteTopics:  inParts(check.deleteTopics, cluster(acl.Delete), topic(acl.Describe), topic(acl.Delete)).forwarded(),
	kmsg.DeleteRecords: inParts(check.deleteRecords, topic(acl.Delete)),
	// Without a transactional id one of the last two.
	kmsg.InitProducerID: asWhole(check.initProducer,
		txnID(acl.Write), txnID(acl.TwoPhaseCommit), cluster(acl.IdempotentWrite), topic(acl.Write)),
	// One of them.
	kmsg.OffsetForLeaderEpoch: inParts(check.epochEnds, cluster(acl.ClusterAction), topic(acl.Describe)),
	// The first from version 4 on, the others before.
	kmsg.AddPartitionsToTxn: asWhole(check.addPartitions, cluster(acl.ClusterAction), txnID(acl.Write), topic(acl.Write)),
	kmsg.AddOffsetsToTxn:    asWhole(check.addOffsets, txnID(acl.Write), group(acl.Read)),
	kmsg.EndTxn:             asWhole(check.endTransaction, txnID(acl.Write)),
	// One of them.
	kmsg.WriteTxnMarkers: asWhole(check.writeMarkers, cluster(acl.Alter), cluster(acl.ClusterAction)),
	kmsg.TxnOffsetCommit: inParts(check.commitInTransaction, txnID(acl.Write), group(acl.Read), topic(acl.Read)),
	kmsg.DescribeACLs:    onCluster(acl.Describe),
	kmsg.CreateACLs:      onCluster(acl.Alter).forwarded(),
	kmsg.DeleteACLs:      onCluster(acl.Alter).forwarded(),
	// By the resource.
	kmsg.DescribeConfigs: inParts(check.describeConfigs,
		cluster(acl.DescribeConfigs), topic(acl.DescribeConfigs), group(acl.DescribeConfigs)),
	// By the resource.
	kmsg.AlterConfigs: inParts(check.alterConfigs,
		cluster(acl.AlterConfigs), topic(acl.AlterConfigs), group(acl.AlterConfigs)).forwarded(),
	kmsg.AlterReplicaLogDirs: onCluster(acl.Alter),
	kmsg.DescribeLogDirs:     onCluster(acl.Describe),
	kmsg.SASLAuthenticate:    forEverybody(),
	kmsg.CreatePartitions:    inParts(check.createPartitions, topic(acl.Alter)).forwarded(),
	// For another user.
	kmsg.CreateDelegationToken: inHandler(user(acl.CreateTokens)),
	// Its owner and renewers.
	kmsg.RenewDelegationToken: inHandler(),
	// Its owner and renewers.
	kmsg.ExpireDelegationToken: inHandler(),
	// One of them, for another's.
	kmsg.DescribeDelegationToken: inHandler(token(acl.Describe), user(acl.DescribeTokens)),
	kmsg.DeleteGroups:            inParts(check.deleteGroups, group(acl.Delete)),
	kmsg.ElectLeaders:            onCluster(acl.Alter).forwarded(),
	// By the resource, the first for a controller's loggers.
	kmsg.IncrementalAlterConfigs: inParts(check.incrementalAlterConfigs,
		cluster(acl.ClusterAction), cluster(acl.AlterConfigs), topic(acl.AlterConfigs), group(acl.AlterConfigs)).forwarded(),
	kmsg.AlterPartitionAssignments:    onCluster(acl.Alter).forwarded(),
	kmsg.ListPartitionReassignments:   onCluster(acl.Describe).forwarded(),
	kmsg.OffsetDelete:                 inParts(check.deleteOffsets, group(acl.Delete), topic(acl.Read)),
	kmsg.DescribeClientQuotas:         onCluster(acl.DescribeConfigs),
	kmsg.AlterClientQuotas:            onCluster(acl.AlterConfigs).forwarded(),
	kmsg.DescribeUserSCRAMCredentials: onCluster(acl.Describe),
	kmsg.AlterUserSCRAMCredentials:    onCluster(acl.Alter).forwarded(),
	kmsg.Vote:                         onCluster(acl.ClusterAction),
	kmsg.BeginQuorumEpoch:             onCluster(acl.ClusterAction),
	kmsg.EndQuorumEpoch:               onCluster(acl.ClusterAction),
	kmsg.DescribeQuorum:               onCluster(acl.Describe),
	kmsg.AlterPartition:               onCluster(acl.ClusterAction),
	kmsg.UpdateFeatures:               onCluster(acl.Alter).forwarded(),
	kmsg.Envelope:                     onCluster(acl.ClusterAction),
	kmsg.FetchSnapshot:                onCluster(acl.ClusterAction),
	// On a controller's listener.
	kmsg.DescribeCluster:            inHandler(cluster(acl.Alter)),
	kmsg.DescribeProducers:          inParts(check.describeProducers, topic(acl.Read)),
	kmsg.BrokerRegistration:         onCluster(acl.ClusterAction),
	kmsg.BrokerHeartbeat:            onCluster(acl.ClusterAction),
	kmsg.UnregisterBroker:           onCluster(acl.Alter).forwarded(),
	kmsg.DescribeTransactions:       inParts(check.describeTransactions, txnID(acl.Describe), topic(acl.Describe)),
	kmsg.ListTransactions:           inParts(check.listTransactions, txnID(acl.Describe)),
	kmsg.AllocateProducerIDs:        onCluster(acl.ClusterAction),
	kmsg.ConsumerGroupHeartbeat:     asWhole(check.beat, group(acl.Read), topic(acl.Describe)),
	kmsg.ConsumerGroupDescribe:      inParts(check.describeConsumerGroups, group(acl.Describe), topic(acl.Describe)),
	kmsg.ControllerRegistration:     onCluster(acl.ClusterAction),
	kmsg.GetTelemetrySubscriptions:  forEverybody(),
	kmsg.PushTelemetry:              forEverybody(),
	kmsg.AssignReplicasToDirs:       onCluster(acl.ClusterAction),
	kmsg.ListConfigResources:        onCluster(acl.DescribeConfigs),
	kmsg.DescribeTopicPartitions:    inHandler(topic(acl.Describe)),
	kmsg.ShareGroupHeartbeat:        asWhole(check.shareHeartbeat, group(acl.Read), topic(acl.Describe)),
	kmsg.ShareGroupDescribe:         inParts(check.describeShareGroups, group(acl.Describe), topic(acl.Describe)),
	kmsg.ShareFetch:                 inHandler(group(acl.Read), topic(acl.Read)),
	kmsg.ShareAcknowledge:           inHandler(group(acl.Read), topic(acl.Read)),
	kmsg.AddRaftVoter:               onCluster(acl.Alter),
	kmsg.RemoveRaftVoter:            onCluster(acl.Alter),
	kmsg.UpdateRaftVoter:            onCluster(acl.ClusterAction),
	kmsg.InitializeShareGroupState:  inHandler(cluster(acl.ClusterAction)),
	kmsg.ReadShareGroupState:        inHandler(cluster(acl.ClusterAction)),
	kmsg.WriteShareGroupState:       inHandler(cluster(acl.ClusterAction)),
	kmsg.DeleteShareGroupState:      inHandler(cluster(acl.ClusterAction)),
	kmsg.ReadShareGroupStateSummary: inHandler(cluster(acl.ClusterAction)),
	// One of the last two to create internal topics.
	kmsg.StreamsGroupHeartbeat: asWhole(check.streamsHeartbeat,
		group(acl.Read), topic(acl.Describe), cluster(acl.Create), topic(acl.Create)),
	kmsg.StreamsGroupDescribe:                  inParts(check.describeStreamsGroups, group(acl.Describe), topic(acl.Describe)),
	kmsg.DescribeShareGroupOffsets:             inParts(check.describeShareOffsets, group(acl.Describe), topic(acl.Describe)),
	kmsg.AlterShareGroupOffsets:                inParts(check.alterShareOffsets, group(acl.Read), topic(acl.Read)),
	kmsg.DeleteShareGroupOffsets:               inParts(check.deleteShareOffsets, group(acl.Delete), topic(acl.Read)),
	kmsg.StreamsGroupTopologyDescriptionUpdate: asWhole(check.describeTopology, group(acl.Read)),
	kmsg.UnregisterController:                  onCluster(acl.Alter).forwarded(),
}

// Right is an operation on a kind of resource.
type Right struct {
	Operation acl.Operation
	Resource  acl.ResourceType
}

func topic(op acl.Operation) Right   { return Right{op, acl.Topic} }
func group(op acl.Operation) Right   { return Right{op, acl.Group} }
func cluster(op acl.Operation) Right { return Right{op, acl.Cluster} }
func txnID(op acl.Operation) Right   { return Right{op, acl.TransactionalID} }
func token(op acl.Operation) Right   { return Right{op, acl.DelegationToken} }
func user(op acl.Operation) Right    { return Right{op, acl.User} }

// Kind tells how a request is checked.
type Kind uint8

const (
	// Unknown requests are refused.
	Unknown Kind = iota
	// Open requests need no right.
	Open
	// InHandler requests are checked by their handlers, which decode them in place, or need more than the ACLs to decide.
	InHandler
	// OnCluster requests need one operation on the cluster.
	OnCluster
	// ByContent requests need rights to the topics, groups and transactional ids that they name.
	ByContent
)

// rule is a row of rules.
type rule struct {
	kind   Kind
	rights []Right
	// apply is set for the kind ByContent, and returns what Check returns.
	apply func(check, kmsg.Request) (kmsg.Response, func(kmsg.Response))
	// onController is set if the active controller decides the request, and so checks it.
	onController bool
}

func forEverybody() rule              { return rule{kind: Open} }
func inHandler(rights ...Right) rule  { return rule{kind: InHandler, rights: rights} }
func onCluster(op acl.Operation) rule { return rule{kind: OnCluster, rights: []Right{cluster(op)}} }

// inParts is for a request of which some parts may be refused, and the others served.
func inParts[R kmsg.Request](apply func(check, R) (kmsg.Response, func(kmsg.Response)), rights ...Right) rule {
	return rule{kind: ByContent, rights: rights, apply: func(c check, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
		return apply(c, req.(R))
	}}
}

// asWhole is for a request that is either served or refused. refuse returns nil if it is served.
func asWhole[R kmsg.Request](refuse func(check, R) kmsg.Response, rights ...Right) rule {
	return inParts(func(c check, req R) (kmsg.Response, func(kmsg.Response)) { return refuse(c, req), nil }, rights...)
}

func (r rule) forwarded() rule {
	r.onController = true
	return r
}

// KindOf tells how the requests with a key are checked.
func KindOf(key kmsg.Key) Kind { return rules[key].kind }

// Rights returns all that the requests with a key can need. The caller must not change them.
func Rights(key kmsg.Key) []Right { return rules[key].rights }
