// SPDX-License-Identifier: Apache-2.0

package api

import "github.com/twmb/franz-go/pkg/kmsg"

// Listeners is a set of kinds of listeners. A listener may be of two kinds: clients may use the
// inter-broker listener too.
type Listeners uint8

const (
	ClientListener     Listeners = 1 << iota // of a broker, in advertised.listeners
	BrokerListener                           // inter.broker.listener.name
	ControllerListener                       // in controller.listener.names
)

const (
	// nodeListeners are the listeners for brokers and controllers.
	nodeListeners = BrokerListener | ControllerListener
	allListeners  = ClientListener | nodeListeners
)

// Right is an operation on a kind of resource, in the terms of Kafka's ACLs.
type Right struct {
	Operation kmsg.ACLOperation
	Resource  kmsg.ACLResourceType
}

// Access tells who may send a request.
type Access struct {
	// Listeners are the listeners that accept it. Others close the connection.
	Listeners Listeners
	// WhileStarting: a starting broker accepts it before it serves clients, for other
	// starting brokers and for tools that repair a cluster. A controller listener accepts all
	// requests then.
	WhileStarting bool
	// Rights are the operations that Kafka authorizes, in its order. The comment of an entry
	// names alternatives. Package authorizer checks them, and some handlers.
	Rights []Right
}

// privateAccess is for our own API keys.
var privateAccess = Access{nodeListeners, true, []Right{{kmsg.ACLOperationClusterAction, kmsg.ACLResourceTypeCluster}}}

// accessOf returns who may send requests with the given key; without Listeners, nobody.
func accessOf(key kmsg.Key) Access {
	switch {
	case key >= FirstPrivate:
		return privateAccess
	case key < 0 || key > maxKey:
		return Access{}
	}
	return accessByKey[key]
}

// ServedWhileStarting tells whether a starting broker accepts a request on a listener of these
// kinds.
func ServedWhileStarting(key int16, by Listeners) bool {
	return by&ControllerListener != 0 || accessOf(kmsg.Key(key)).WhileStarting
}

// accessByKey has an entry for each request of Kafka 4.4, also for those that are not
// implemented. TestAccess compares it with Kafka's sources.
//
// Differs from Kafka: the inter-broker listener accepts requests for the controller too, because a
// single node needs no controller listener. Controllers do not use Fetch, because the metadata log
// is replicated with our own requests.
var accessByKey = func() [maxKey + 1]Access {
	const (
		read            = kmsg.ACLOperationRead
		write           = kmsg.ACLOperationWrite
		create          = kmsg.ACLOperationCreate
		remove          = kmsg.ACLOperationDelete
		alter           = kmsg.ACLOperationAlter
		describe        = kmsg.ACLOperationDescribe
		clusterAction   = kmsg.ACLOperationClusterAction
		describeConfigs = kmsg.ACLOperationDescribeConfigs
		alterConfigs    = kmsg.ACLOperationAlterConfigs
		idempotentWrite = kmsg.ACLOperationIdempotentWrite
		createTokens    = kmsg.ACLOperationCreateTokens
		describeTokens  = kmsg.ACLOperationDescribeTokens
		twoPhaseCommit  = kmsg.ACLOperation(15) // not in kmsg

		topic   = kmsg.ACLResourceTypeTopic
		group   = kmsg.ACLResourceTypeGroup
		cluster = kmsg.ACLResourceTypeCluster
		txnID   = kmsg.ACLResourceTypeTransactionalId
		token   = kmsg.ACLResourceTypeDelegationToken
		user    = kmsg.ACLResourceTypeUser

		brokers = ClientListener | BrokerListener
	)
	type rights = []Right
	return [maxKey + 1]Access{
		0:  {brokers, false, rights{{write, txnID}, {write, topic}}},                                                                       // Produce; the first with transactional records
		1:  {brokers, false, rights{{clusterAction, cluster}, {read, topic}}},                                                              // Fetch; replicas the first, consumers the second
		2:  {brokers, false, rights{{describe, topic}}},                                                                                    // ListOffsets
		3:  {brokers, false, rights{{describe, topic}, {create, cluster}, {create, topic}}},                                                // Metadata; one of the last two to create a topic
		8:  {brokers, false, rights{{read, group}, {read, topic}}},                                                                         // OffsetCommit
		9:  {brokers, false, rights{{describe, group}, {describe, topic}}},                                                                 // OffsetFetch
		10: {brokers, false, rights{{describe, group}, {describe, txnID}, {clusterAction, cluster}}},                                       // FindCoordinator; one of them, by the type of key
		11: {brokers, false, rights{{read, group}}},                                                                                        // JoinGroup
		12: {brokers, false, rights{{read, group}}},                                                                                        // Heartbeat
		13: {brokers, false, rights{{read, group}}},                                                                                        // LeaveGroup
		14: {brokers, false, rights{{read, group}}},                                                                                        // SyncGroup
		15: {brokers, false, rights{{describe, group}}},                                                                                    // DescribeGroups
		16: {brokers, false, rights{{describe, cluster}, {describe, group}}},                                                               // ListGroups; the first shows all groups
		17: {allListeners, false, nil},                                                                                                     // SaslHandshake
		18: {allListeners, true, nil},                                                                                                      // ApiVersions
		19: {allListeners, false, rights{{create, cluster}, {create, topic}, {describeConfigs, topic}}},                                    // CreateTopics; one of the first two, the last to see the settings
		20: {allListeners, false, rights{{remove, cluster}, {describe, topic}, {remove, topic}}},                                           // DeleteTopics; the first, or the other two
		21: {brokers, false, rights{{remove, topic}}},                                                                                      // DeleteRecords
		22: {brokers, false, rights{{write, txnID}, {twoPhaseCommit, txnID}, {idempotentWrite, cluster}, {write, topic}}},                  // InitProducerId; without a transactional id one of the last two
		23: {brokers, false, rights{{clusterAction, cluster}, {describe, topic}}},                                                          // OffsetForLeaderEpoch; one of them
		24: {brokers, false, rights{{clusterAction, cluster}, {write, txnID}, {write, topic}}},                                             // AddPartitionsToTxn; the first from version 4 on, the others before
		25: {brokers, false, rights{{write, txnID}, {read, group}}},                                                                        // AddOffsetsToTxn
		26: {brokers, false, rights{{write, txnID}}},                                                                                       // EndTxn
		27: {brokers, false, rights{{alter, cluster}, {clusterAction, cluster}}},                                                           // WriteTxnMarkers; one of them
		28: {brokers, false, rights{{write, txnID}, {read, group}, {read, topic}}},                                                         // TxnOffsetCommit
		29: {allListeners, false, rights{{describe, cluster}}},                                                                             // DescribeAcls
		30: {allListeners, false, rights{{alter, cluster}}},                                                                                // CreateAcls
		31: {allListeners, false, rights{{alter, cluster}}},                                                                                // DeleteAcls
		32: {allListeners, false, rights{{describeConfigs, cluster}, {describeConfigs, topic}, {describeConfigs, group}}},                  // DescribeConfigs; by the resource
		33: {allListeners, false, rights{{alterConfigs, cluster}, {alterConfigs, topic}, {alterConfigs, group}}},                           // AlterConfigs; by the resource
		34: {brokers, false, rights{{alter, cluster}}},                                                                                     // AlterReplicaLogDirs
		35: {brokers, false, rights{{describe, cluster}}},                                                                                  // DescribeLogDirs
		36: {allListeners, false, nil},                                                                                                     // SaslAuthenticate
		37: {allListeners, false, rights{{alter, topic}}},                                                                                  // CreatePartitions
		38: {allListeners, false, rights{{createTokens, user}}},                                                                            // CreateDelegationToken; for another user
		39: {allListeners, false, nil},                                                                                                     // RenewDelegationToken; its owner and renewers
		40: {allListeners, false, nil},                                                                                                     // ExpireDelegationToken; its owner and renewers
		41: {allListeners, false, rights{{describe, token}, {describeTokens, user}}},                                                       // DescribeDelegationToken; one of them, for another's
		42: {brokers, false, rights{{remove, group}}},                                                                                      // DeleteGroups
		43: {allListeners, false, rights{{alter, cluster}}},                                                                                // ElectLeaders
		44: {allListeners, false, rights{{clusterAction, cluster}, {alterConfigs, cluster}, {alterConfigs, topic}, {alterConfigs, group}}}, // IncrementalAlterConfigs; by the resource, the first for a controller's loggers
		45: {allListeners, false, rights{{alter, cluster}}},                                                                                // AlterPartitionReassignments
		46: {allListeners, false, rights{{describe, cluster}}},                                                                             // ListPartitionReassignments
		47: {brokers, false, rights{{remove, group}, {read, topic}}},                                                                       // OffsetDelete
		48: {brokers, false, rights{{describeConfigs, cluster}}},                                                                           // DescribeClientQuotas
		49: {allListeners, false, rights{{alterConfigs, cluster}}},                                                                         // AlterClientQuotas
		50: {allListeners, false, rights{{describe, cluster}}},                                                                             // DescribeUserScramCredentials
		51: {allListeners, false, rights{{alter, cluster}}},                                                                                // AlterUserScramCredentials
		52: {nodeListeners, true, rights{{clusterAction, cluster}}},                                                                        // Vote
		53: {nodeListeners, true, rights{{clusterAction, cluster}}},                                                                        // BeginQuorumEpoch
		54: {nodeListeners, true, rights{{clusterAction, cluster}}},                                                                        // EndQuorumEpoch
		55: {allListeners, true, rights{{describe, cluster}}},                                                                              // DescribeQuorum
		56: {nodeListeners, true, rights{{clusterAction, cluster}}},                                                                        // AlterPartition
		57: {allListeners, false, rights{{alter, cluster}}},                                                                                // UpdateFeatures
		58: {nodeListeners, true, rights{{clusterAction, cluster}}},                                                                        // Envelope
		59: {nodeListeners, true, rights{{clusterAction, cluster}}},                                                                        // FetchSnapshot
		60: {allListeners, true, rights{{alter, cluster}}},                                                                                 // DescribeCluster; on a controller's listener
		61: {brokers, false, rights{{read, topic}}},                                                                                        // DescribeProducers
		62: {nodeListeners, true, rights{{clusterAction, cluster}}},                                                                        // BrokerRegistration
		63: {nodeListeners, true, rights{{clusterAction, cluster}}},                                                                        // BrokerHeartbeat
		64: {allListeners, true, rights{{alter, cluster}}},                                                                                 // UnregisterBroker
		65: {brokers, false, rights{{describe, txnID}, {describe, topic}}},                                                                 // DescribeTransactions
		66: {brokers, false, rights{{describe, txnID}}},                                                                                    // ListTransactions
		67: {nodeListeners, true, rights{{clusterAction, cluster}}},                                                                        // AllocateProducerIds
		68: {brokers, false, rights{{read, group}, {describe, topic}}},                                                                     // ConsumerGroupHeartbeat
		69: {brokers, false, rights{{describe, group}, {describe, topic}}},                                                                 // ConsumerGroupDescribe
		70: {nodeListeners, true, rights{{clusterAction, cluster}}},                                                                        // ControllerRegistration
		71: {brokers, false, nil},                                                                                                          // GetTelemetrySubscriptions
		72: {brokers, false, nil},                                                                                                          // PushTelemetry
		73: {nodeListeners, true, rights{{clusterAction, cluster}}},                                                                        // AssignReplicasToDirs
		74: {brokers, false, rights{{describeConfigs, cluster}}},                                                                           // ListConfigResources
		75: {brokers, false, rights{{describe, topic}}},                                                                                    // DescribeTopicPartitions
		76: {brokers, false, rights{{read, group}, {describe, topic}}},                                                                     // ShareGroupHeartbeat
		77: {brokers, false, rights{{describe, group}, {describe, topic}}},                                                                 // ShareGroupDescribe
		78: {brokers, false, rights{{read, group}, {read, topic}}},                                                                         // ShareFetch
		79: {brokers, false, rights{{read, group}, {read, topic}}},                                                                         // ShareAcknowledge
		80: {allListeners, true, rights{{alter, cluster}}},                                                                                 // AddRaftVoter
		81: {allListeners, true, rights{{alter, cluster}}},                                                                                 // RemoveRaftVoter
		82: {nodeListeners, true, rights{{clusterAction, cluster}}},                                                                        // UpdateRaftVoter
		83: {brokers, false, rights{{clusterAction, cluster}}},                                                                             // InitializeShareGroupState
		84: {brokers, false, rights{{clusterAction, cluster}}},                                                                             // ReadShareGroupState
		85: {brokers, false, rights{{clusterAction, cluster}}},                                                                             // WriteShareGroupState
		86: {brokers, false, rights{{clusterAction, cluster}}},                                                                             // DeleteShareGroupState
		87: {brokers, false, rights{{clusterAction, cluster}}},                                                                             // ReadShareGroupStateSummary
		88: {brokers, false, rights{{read, group}, {describe, topic}, {create, cluster}, {create, topic}}},                                 // StreamsGroupHeartbeat; one of the last two to create internal topics
		89: {brokers, false, rights{{describe, group}, {describe, topic}}},                                                                 // StreamsGroupDescribe
		90: {brokers, false, rights{{describe, group}, {describe, topic}}},                                                                 // DescribeShareGroupOffsets
		91: {brokers, false, rights{{read, group}, {read, topic}}},                                                                         // AlterShareGroupOffsets
		92: {brokers, false, rights{{remove, group}, {read, topic}}},                                                                       // DeleteShareGroupOffsets
		93: {brokers, false, rights{{read, group}}},                                                                                        // StreamsGroupTopologyDescriptionUpdate
		94: {allListeners, true, rights{{alter, cluster}}},                                                                                 // UnregisterController
	}
}()
