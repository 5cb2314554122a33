// SPDX-License-Identifier: Apache-2.0

package rights

import (
	"encoding/binary"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Requests returns the requests of the rows by name; id is that of the topic x-orders. They change
// nothing that another one needs.
func Requests(id [16]byte) map[string]func() kmsg.Request {
	const topic, group, txn = "x-orders", "x-billing", "x-pay"
	record := batchOf(false)
	out := map[string]func() kmsg.Request{}
	produce := func(acks int16, transactional bool, transaction *string) func() kmsg.Request {
		return func() kmsg.Request {
			r := kmsg.NewPtrProduceRequest()
			r.Acks, r.TimeoutMillis, r.TransactionID = acks, 1000, transaction
			b := record
			if transactional {
				b = batchOf(true)
			}
			r.Topics = []kmsg.ProduceRequestTopic{{
				Topic: topic, TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b}},
			},
				{Topic: "x-absent", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b}}}}
			return r
		}
	}
	out["Produce"] = produce(1, false, nil)
	out["Produce acks=0"] = produce(0, false, nil)
	out["Produce transaction"] = produce(1, true, kmsg.StringPtr(txn))
	out["Produce transaction null"] = produce(1, true, nil)
	fetch := func(replica int32) func() kmsg.Request {
		return func() kmsg.Request {
			r := kmsg.NewPtrFetchRequest()
			r.ReplicaID, r.ReplicaState.ID, r.ReplicaState.Epoch, r.MaxBytes = replica, replica, -1, 1<<20
			for _, t := range []kmsg.FetchRequestTopic{{Topic: topic, TopicID: id}, {Topic: "x-absent", TopicID: [16]byte{9}}} {
				p := kmsg.NewFetchRequestTopicPartition()
				p.PartitionMaxBytes = 1 << 20
				t.Partitions = append(t.Partitions, p)
				r.Topics = append(r.Topics, t)
			}
			return r
		}
	}
	out["Fetch"], out["Fetch replica"] = fetch(-1), fetch(5)
	out["ListOffsets"] = func() kmsg.Request {
		r := kmsg.NewPtrListOffsetsRequest()
		r.ReplicaID = -1
		for _, name := range []string{topic, "x-absent"} {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Timestamp = -2
			r.Topics = append(r.Topics, kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}})
		}
		return r
	}
	metadata := func(change func(r *kmsg.MetadataRequest)) func() kmsg.Request {
		return func() kmsg.Request {
			r := kmsg.NewPtrMetadataRequest()
			change(r)
			return r
		}
	}
	out["Metadata all"] = metadata(func(r *kmsg.MetadataRequest) { r.Topics = nil })
	out["Metadata names"] = metadata(func(r *kmsg.MetadataRequest) {
		r.Topics = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(topic)}, {Topic: kmsg.StringPtr("x-absent")}}
	})
	out["Metadata id"] = metadata(func(r *kmsg.MetadataRequest) {
		r.Topics = []kmsg.MetadataRequestTopic{{TopicID: id}, {TopicID: [16]byte{9}}}
	})
	out["Metadata create"] = metadata(func(r *kmsg.MetadataRequest) {
		r.Topics, r.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("x-auto")}}, true
	})
	out["OffsetCommit"] = func() kmsg.Request {
		r := kmsg.NewPtrOffsetCommitRequest()
		r.Group, r.Generation = "x-other", -1
		for _, t := range []kmsg.OffsetCommitRequestTopic{{Topic: topic, TopicID: id}, {Topic: "x-absent", TopicID: [16]byte{9}}} {
			t.Partitions = []kmsg.OffsetCommitRequestTopicPartition{kmsg.NewOffsetCommitRequestTopicPartition()}
			r.Topics = append(r.Topics, t)
		}
		return r
	}
	out["OffsetFetch"] = func() kmsg.Request {
		r := kmsg.NewPtrOffsetFetchRequest()
		r.Group, r.Topics = group, []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{0}}}
		r.Groups = []kmsg.OffsetFetchRequestGroup{
			{Group: group, MemberEpoch: -1, Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: topic, TopicID: id, Partitions: []int32{0}}}},
		}
		return r
	}
	out["OffsetFetch all"] = func() kmsg.Request {
		r := kmsg.NewPtrOffsetFetchRequest()
		r.Group, r.Groups = group, []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}}
		return r
	}
	find := func(kind int8, key string) func() kmsg.Request {
		return func() kmsg.Request {
			r := kmsg.NewPtrFindCoordinatorRequest()
			r.CoordinatorType, r.CoordinatorKey, r.CoordinatorKeys = kind, key, []string{key}
			return r
		}
	}
	out["FindCoordinator group"], out["FindCoordinator transaction"] = find(0, group), find(1, txn)
	out["JoinGroup"] = func() kmsg.Request {
		r := kmsg.NewPtrJoinGroupRequest()
		r.Group, r.SessionTimeoutMillis, r.ProtocolType = "x-other", 10000, "consumer"
		r.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
		return r
	}
	out["SyncGroup"] = func() kmsg.Request {
		r := kmsg.NewPtrSyncGroupRequest()
		r.Group = group
		r.ProtocolType = kmsg.StringPtr("consumer")
		r.Protocol = kmsg.StringPtr("range")
		return r
	}
	out["SyncGroup without protocol"] = func() kmsg.Request {
		r := kmsg.NewPtrSyncGroupRequest()
		r.Group = group
		return r
	}
	out["Heartbeat"] = func() kmsg.Request { r := kmsg.NewPtrHeartbeatRequest(); r.Group = group; return r }
	out["LeaveGroup"] = func() kmsg.Request {
		r := kmsg.NewPtrLeaveGroupRequest()
		r.Group, r.Members = group, []kmsg.LeaveGroupRequestMember{{MemberID: "m"}}
		return r
	}
	out["DescribeGroups"] = func() kmsg.Request { r := kmsg.NewPtrDescribeGroupsRequest(); r.Groups = []string{group}; return r }
	out["ListGroups"] = func() kmsg.Request { return kmsg.NewPtrListGroupsRequest() }
	out["DeleteGroups"] = func() kmsg.Request { r := kmsg.NewPtrDeleteGroupsRequest(); r.Groups = []string{"x-gone"}; return r }
	out["OffsetDelete"] = func() kmsg.Request {
		r := kmsg.NewPtrOffsetDeleteRequest()
		r.Group, r.Topics = group, []kmsg.OffsetDeleteRequestTopic{
			{Topic: topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 7}}},
		}
		return r
	}
	out["ConsumerGroupHeartbeat"] = func() kmsg.Request {
		r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		r.Group, r.RebalanceTimeoutMillis, r.SubscribedTopicNames = "x-next", 10000, []string{topic}
		r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		return r
	}
	out["ConsumerGroupDescribe"] = func() kmsg.Request {
		r := kmsg.NewPtrConsumerGroupDescribeRequest()
		r.Groups = []string{"x-next"}
		return r
	}
	addStreamsRequests(out)
	addTransactionRequests(out)
	addShareRequests(out, id)
	addAdminRequests(out, id)
	return out
}

// stranger is the id of a producer that has no transactional id.
const stranger = 123456

func addTransactionRequests(out map[string]func() kmsg.Request) {
	const topic, group, txn = "x-orders", "x-billing", "x-pay"
	out["InitProducerId"] = func() kmsg.Request { return kmsg.NewPtrInitProducerIDRequest() }
	out["InitProducerId transaction"] = func() kmsg.Request {
		r := kmsg.NewPtrInitProducerIDRequest()
		r.TransactionalID = kmsg.StringPtr("x-new")
		r.TransactionTimeoutMillis = 1000
		r.ProducerID = -1
		r.ProducerEpoch = -1
		return r
	}
	out["AddPartitionsToTxn"] = func() kmsg.Request {
		r := kmsg.NewPtrAddPartitionsToTxnRequest()
		r.TransactionalID, r.Topics = txn, []kmsg.AddPartitionsToTxnRequestTopic{
			{Topic: topic, Partitions: []int32{0}}, {Topic: "x-absent", Partitions: []int32{0}}, {Topic: "__consumer_offsets", Partitions: []int32{0}},
		}
		t := kmsg.NewAddPartitionsToTxnRequestTransaction()
		t.TransactionalID, t.ProducerID, t.VerifyOnly = txn, stranger, true
		t.Topics = []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: topic, Partitions: []int32{0}}}
		r.Transactions = append(r.Transactions, t)
		return r
	}
	out["AddOffsetsToTxn"] = func() kmsg.Request {
		r := kmsg.NewPtrAddOffsetsToTxnRequest()
		r.TransactionalID, r.ProducerID, r.Group = txn, stranger, group
		return r
	}
	out["EndTxn"] = func() kmsg.Request {
		r := kmsg.NewPtrEndTxnRequest()
		r.TransactionalID, r.ProducerID = txn, stranger
		return r
	}
	out["WriteTxnMarkers"] = func() kmsg.Request {
		r := kmsg.NewPtrWriteTxnMarkersRequest()
		r.Markers = []kmsg.WriteTxnMarkersRequestMarker{
			{ProducerID: 1, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "x-absent", Partitions: []int32{0}}}},
		}
		return r
	}
	out["TxnOffsetCommit"] = func() kmsg.Request {
		r := kmsg.NewPtrTxnOffsetCommitRequest()
		r.TransactionalID, r.ProducerID, r.Group, r.Generation = txn, stranger, group, -1
		for _, name := range []string{topic, "x-absent"} {
			r.Topics = append(r.Topics, kmsg.TxnOffsetCommitRequestTopic{
				Topic: name, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{}},
			})
		}
		return r
	}
	out["DescribeTransactions"] = func() kmsg.Request {
		r := kmsg.NewPtrDescribeTransactionsRequest()
		r.TransactionalIDs = []string{txn}
		return r
	}
	out["ListTransactions"] = func() kmsg.Request { r := kmsg.NewPtrListTransactionsRequest(); r.DurationFilterMillis = -1; return r }
}

func addAdminRequests(out map[string]func() kmsg.Request, id [16]byte) {
	const topic, group = "x-orders", "x-billing"
	out["CreateTopics"] = func() kmsg.Request {
		r := kmsg.NewPtrCreateTopicsRequest()
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = "x-new", 1, 1
		r.Topics = append(r.Topics, t)
		r.ValidateOnly = true
		r.TimeoutMillis = 5000
		return r
	}
	remove := func(fill func(r *kmsg.DeleteTopicsRequest)) func() kmsg.Request {
		return func() kmsg.Request {
			r := kmsg.NewPtrDeleteTopicsRequest()
			r.TimeoutMillis = 5000
			fill(r)
			return r
		}
	}
	out["DeleteTopics name"] = remove(func(r *kmsg.DeleteTopicsRequest) {
		r.TopicNames, r.Topics = []string{topic}, []kmsg.DeleteTopicsRequestTopic{{Topic: kmsg.StringPtr(topic)}}
	})
	out["DeleteTopics absent"] = remove(func(r *kmsg.DeleteTopicsRequest) {
		r.TopicNames, r.Topics = []string{"x-absent"}, []kmsg.DeleteTopicsRequestTopic{{Topic: kmsg.StringPtr("x-absent")}}
	})
	out["DeleteTopics id"] = remove(func(r *kmsg.DeleteTopicsRequest) { r.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: id}} })
	out["DeleteRecords"] = func() kmsg.Request {
		r := kmsg.NewPtrDeleteRecordsRequest()
		r.TimeoutMillis = 5000
		for _, name := range []string{topic, "x-absent"} {
			r.Topics = append(r.Topics, kmsg.DeleteRecordsRequestTopic{
				Topic: name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 0}},
			})
		}
		return r
	}
	out["OffsetForLeaderEpoch"] = func() kmsg.Request {
		r := kmsg.NewPtrOffsetForLeaderEpochRequest()
		r.ReplicaID = -2
		for _, name := range []string{topic, "x-absent"} {
			p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
			r.Topics = append(r.Topics, kmsg.OffsetForLeaderEpochRequestTopic{
				Topic: name, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{p},
			})
		}
		return r
	}
	kinds := map[string]kmsg.ConfigResourceType{topic: 2, "1": 4, "x-metrics": 16, group: 32}
	out["DescribeConfigs"] = func() kmsg.Request {
		r := kmsg.NewPtrDescribeConfigsRequest()
		for name, kind := range kinds {
			r.Resources = append(r.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kind, ResourceName: name, ConfigNames: []string{"none"},
			})
		}
		return r
	}
	out["AlterConfigs"] = func() kmsg.Request {
		r := kmsg.NewPtrAlterConfigsRequest()
		r.ValidateOnly = true
		for name, kind := range kinds {
			r.Resources = append(r.Resources, kmsg.AlterConfigsRequestResource{ResourceType: kind, ResourceName: name})
		}
		return r
	}
	out["IncrementalAlterConfigs"] = func() kmsg.Request {
		r := kmsg.NewPtrIncrementalAlterConfigsRequest()
		r.ValidateOnly = true
		for name, kind := range kinds {
			r.Resources = append(r.Resources, kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name})
		}
		return r
	}
	out["IncrementalAlterConfigs logger"] = func() kmsg.Request {
		r := kmsg.NewPtrIncrementalAlterConfigsRequest()
		r.ValidateOnly, r.Resources = true, []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: 8, ResourceName: "1"}}
		return r
	}
	out["AlterReplicaLogDirs"] = func() kmsg.Request {
		r := kmsg.NewPtrAlterReplicaLogDirsRequest()
		r.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{
			{Dir: "/none", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: topic, Partitions: []int32{0}}}},
		}
		return r
	}
	out["CreatePartitions"] = func() kmsg.Request {
		r := kmsg.NewPtrCreatePartitionsRequest()
		r.TimeoutMillis, r.ValidateOnly = 5000, true
		for _, name := range []string{topic, "x-absent"} {
			r.Topics = append(r.Topics, kmsg.CreatePartitionsRequestTopic{Topic: name, Count: 2})
		}
		return r
	}
	out["ElectLeaders"] = func() kmsg.Request {
		r := kmsg.NewPtrElectLeadersRequest()
		r.TimeoutMillis, r.Topics = 5000, []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: []int32{0}}}
		return r
	}
	out["AlterPartitionReassignments"] = func() kmsg.Request {
		r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		r.TimeoutMillis, r.Topics = 5000, []kmsg.AlterPartitionAssignmentsRequestTopic{
			{Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{}}},
		}
		return r
	}
	out["ListPartitionReassignments"] = func() kmsg.Request {
		r := kmsg.NewPtrListPartitionReassignmentsRequest()
		r.TimeoutMillis = 5000
		return r
	}
	out["UpdateFeatures"] = func() kmsg.Request {
		r := kmsg.NewPtrUpdateFeaturesRequest()
		f := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
		f.Feature, f.MaxVersionLevel = "no.such.feature", 1
		r.ValidateOnly, r.FeatureUpdates = true, append(r.FeatureUpdates, f)
		return r
	}
	out["DescribeProducers"] = func() kmsg.Request {
		r := kmsg.NewPtrDescribeProducersRequest()
		for _, name := range []string{topic, "x-absent"} {
			r.Topics = append(r.Topics, kmsg.DescribeProducersRequestTopic{Topic: name, Partitions: []int32{0}})
		}
		return r
	}
	out["DescribeTopicPartitions"] = func() kmsg.Request {
		r := kmsg.NewPtrDescribeTopicPartitionsRequest()
		r.ResponsePartitionLimit, r.Topics = 10, []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: topic}, {Topic: "x-absent"}}
		return r
	}
	out["DescribeTopicPartitions all"] = func() kmsg.Request {
		r := kmsg.NewPtrDescribeTopicPartitionsRequest()
		r.ResponsePartitionLimit = 10
		return r
	}
	out["DescribeCluster controllers"] = func() kmsg.Request {
		r := kmsg.NewPtrDescribeClusterRequest()
		r.EndpointType = 2
		return r
	}
	addSecurityRequests(out)
	addTokenRequests(out)
	unregister := kmsg.NewPtrUnregisterBrokerRequest()
	unregister.BrokerID = 99
	controller := kmsg.NewPtrUnregisterControllerRequest()
	controller.ControllerID = 99
	describeCluster := kmsg.NewPtrDescribeClusterRequest()
	describeCluster.EndpointType = 1
	for name, req := range map[string]kmsg.Request{
		"DescribeLogDirs":  kmsg.NewPtrDescribeLogDirsRequest(),
		"DescribeQuorum":   kmsg.NewPtrDescribeQuorumRequest(),
		"UnregisterBroker": unregister, "UnregisterController": controller, "DescribeCluster": describeCluster,
		"ListConfigResources":       kmsg.NewPtrListConfigResourcesRequest(),
		"GetTelemetrySubscriptions": kmsg.NewPtrGetTelemetrySubscriptionsRequest(),
		"PushTelemetry":             kmsg.NewPtrPushTelemetryRequest(),
		"AddRaftVoter":              kmsg.NewPtrAddRaftVoterRequest(),
		"RemoveRaftVoter":           kmsg.NewPtrRemoveRaftVoterRequest(),
		"UpdateRaftVoter":           kmsg.NewPtrUpdateRaftVoterRequest(),
		"AlterPartition":            kmsg.NewPtrAlterPartitionRequest(),
		"Envelope":                  kmsg.NewPtrEnvelopeRequest(),
		"BrokerRegistration":        kmsg.NewPtrBrokerRegistrationRequest(),
		"BrokerHeartbeat":           kmsg.NewPtrBrokerHeartbeatRequest(),
		"ControllerRegistration":    kmsg.NewPtrControllerRegistrationRequest(),
		"AllocateProducerIds":       kmsg.NewPtrAllocateProducerIDsRequest(),
		"AssignReplicasToDirs":      kmsg.NewPtrAssignReplicasToDirsRequest(),
	} {
		out[name] = func() kmsg.Request { return req }
	}
}

func addSecurityRequests(out map[string]func() kmsg.Request) {
	describe := kmsg.NewPtrDescribeACLsRequest()
	describe.ResourceType, describe.ResourcePatternType, describe.Operation, describe.PermissionType = 7, 3, 13, 2 // none is there
	create := kmsg.NewPtrCreateACLsRequest()
	entry := kmsg.NewCreateACLsRequestCreation() // invalid: no principal
	entry.ResourceType, entry.ResourceName, entry.ResourcePatternType, entry.Operation, entry.PermissionType = 2, "x-new", 3, 3, 3
	create.Creations = append(create.Creations, entry)
	remove := kmsg.NewPtrDeleteACLsRequest()
	filter := kmsg.NewDeleteACLsRequestFilter()
	filter.ResourceType, filter.ResourcePatternType, filter.Operation, filter.PermissionType = 7, 3, 13, 2
	remove.Filters = append(remove.Filters, filter)
	describeUsers := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	describeUsers.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "x-nobody"}} // Kafka fails to refuse null
	users := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	users.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "x-nobody", Mechanism: 1}}
	quotas := kmsg.NewPtrAlterClientQuotasRequest()
	quotas.ValidateOnly, quotas.Entries = true, []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: kmsg.StringPtr("x-nobody")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1}},
	}}
	for name, req := range map[string]kmsg.Request{
		"DescribeAcls": describe, "CreateAcls": create, "DeleteAcls": remove,
		"DescribeUserScramCredentials": describeUsers, "AlterUserScramCredentials": users,
		"DescribeClientQuotas": kmsg.NewPtrDescribeClientQuotasRequest(),
		"AlterClientQuotas":    quotas,
	} {
		out[name] = func() kmsg.Request { return req }
	}
}

// batchOf returns a batch of one record.
func batchOf(transactional bool) []byte {
	r := kmsg.Record{Value: []byte("value")}
	r.Length = int32(len(r.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	b := kmsg.RecordBatch{PartitionLeaderEpoch: -1, Magic: 2, FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1, Records: r.AppendTo(nil)}
	if transactional {
		b.ProducerID, b.ProducerEpoch, b.FirstSequence, b.Attributes = 999, 0, 0, 1<<4
	}
	b.Length = int32(49 + len(b.Records))
	out := b.AppendTo(nil)
	binary.BigEndian.PutUint32(out[17:], crc32.Checksum(out[21:], crc32.MakeTable(crc32.Castagnoli)))
	return out
}
