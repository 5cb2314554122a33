// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"fmt"
	"math"
)

// metadataVersion is the level of Kafka 4.4.
const metadataVersion = 33

// Names of what prepare makes on both brokers.
const (
	orders     = "orders"     // two partitions with records
	inbox      = "inbox"      // for Produce
	compacted  = "compacted"  // cleanup.policy=compact
	configured = "configured" // for changes of settings
	group      = "group"      // with committed offsets
	txnID      = "transaction"
)

func fixed(ordinary any, odd ...any) func(*filler) choice {
	return func(*filler) choice { return choice{ordinary, odd} }
}

// fresh is a name that no other request has.
func fresh(prefix string, odd ...any) func(*filler) choice {
	return func(f *filler) choice { return choice{fmt.Sprintf("%s-%d", prefix, f.n), odd} }
}

var (
	partitions = fixed(0, 1, -1, 99, math.MaxInt32)
	topics     = fixed(orders, unknownName, "", compacted, "a/b", "__consumer_offsets")
	groups     = fixed(group, "", unknownName)
	millis     = fixed(5_000, 0, -1)
	epochs     = fixed(-1, 0, 99, -2)
	directory  = fixed(nil, [16]byte{1, 2, 3})
)

// pools are the values of fields: by API, structure and name, by API and name, or by name.
// Fields without a row take values by their type.
var pools = map[string]func(*filler) choice{
	"Topic":        topics,
	"TopicNames[]": fixed(unknownName, "", "a/b"),
	"TopicID": func(f *filler) choice {
		return choice{f.b.topicID(orders), []any{[16]byte{1, 2, 3}, [16]byte{}, f.b.topicID(compacted)}}
	},
	"Partition":          partitions,
	"Partitions[]":       partitions,
	"Group":              groups,
	"Groups[]":           groups,
	"TimeoutMillis":      millis,
	"CurrentLeaderEpoch": epochs,
	"LeaderEpoch":        epochs,
	"LastFetchedEpoch":   epochs,
	"Generation":         epochs,
	"MemberEpoch":        epochs,
	"MemberID":           fixed("", unknownName),
	"InstanceID":         fixed(null{}, "", "instance"),
	"ReplicaID":          fixed(-1, 1, -2, 0),
	"IsolationLevel":     fixed(0, 1, 2, -1),
	"VoterID":            fixed(9, -1),
	"VoterDirectoryID":   directory,
	"ClusterID":          fixed(null{}, "", unknownName),
	"Replicas[]":         fixed(1, 9, -1),
	"ProducerID":         func(f *filler) choice { return choice{f.b.producer.ProducerID, []any{-1, int64(987654321), 0}} },
	"ProducerEpoch":      func(f *filler) choice { return choice{f.b.producer.ProducerEpoch, []any{-1, 99, 0}} },
	"TransactionalID":    fixed(txnID, "", unknownName),

	"ApiVersions.ClientSoftwareName":    fixed("raw", "", "a b", "-a"),
	"ApiVersions.ClientSoftwareVersion": fixed("1.0", "", "a b", "-a"),

	"Produce.TransactionID":             fixed(null{}, txnID, ""),
	"Produce.Topic":                     fixed(inbox, unknownName, "", "a/b"),
	"Produce.TopicID":                   func(f *filler) choice { return choice{f.b.topicID(inbox), []any{[16]byte{1, 2, 3}, [16]byte{}}} },
	"Produce.Topics":                    fixed(nil, empty{}), // repeated elements: see batches
	"Produce.Partitions":                fixed(nil, empty{}),
	"Fetch.ReplicaState":                fixed(struct{}{}),
	"Produce.Acks":                      fixed(-1, 1, 0, 2, -2),
	"Produce.Records":                   fixed(batch(), []byte{}, brokenBatch(), batch()[:40]),
	"Fetch.ReplicaID":                   fixed(-1), // others are followers, which Kafka tells apart by directory
	"Fetch.ID":                          fixed(nil),
	"Fetch.Epoch":                       fixed(nil),
	"Fetch.ReplicaDirectoryID":          fixed(nil),
	"Fetch.MaxWaitMillis":               fixed(0, 100, -1),
	"Fetch.MinBytes":                    fixed(0, 1, -1),
	"Fetch.MaxBytes":                    fixed(1<<20, 0, -1, 1),
	"Fetch.PartitionMaxBytes":           fixed(1<<20, 0, -1, 1),
	"Fetch.FetchOffset":                 fixed(0, 1, -1, 1<<40),
	"Fetch.LogStartOffset":              fixed(-1, 0, 5),
	"Fetch.HighWatermark":               fixed(nil), // kmsg sends it in versions that do not have it
	"Fetch.SessionEpoch":                fixed(-1, 0, 1, -2),
	"Fetch.SessionID":                   fixed(0, 77, -1),
	"Fetch.ForgottenTopics":             fixed(empty{}, nil),
	"ListOffsets.Timestamp":             fixed(-1, -2, -3, -4, -5, -6, -7, 0, int64(math.MaxInt64)),
	"ListOffsets.ReplicaID":             fixed(-1),
	"Metadata.Topic":                    fixed(orders, "a/b", "", null{}, compacted),
	"Metadata.TopicID":                  fixed(nil, [16]byte{1, 2, 3}),
	"OffsetCommit.Offset":               fixed(1, 0, -1, 1<<40),
	"OffsetCommit.Group":                fixed("committed", "", group),
	"OffsetCommit.Metadata":             fixed("", null{}, "text", string(make([]byte, 5000))),
	"OffsetCommit.RetentionTimeMillis":  fixed(-1, 0, 1000),
	"FindCoordinator.CoordinatorKey":    fixed(group, "", unknownName),
	"FindCoordinator.CoordinatorKeys[]": fixed(group, "", unknownName),

	"JoinGroup.Group":                  fresh("joined", ""),
	"JoinGroup.SessionTimeoutMillis":   fixed(10_000, 0, -1, 1, math.MaxInt32),
	"JoinGroup.RebalanceTimeoutMillis": fixed(10_000, -1, 0),
	"JoinGroup.ProtocolType":           fixed("consumer", "", "other"),
	"JoinGroup.Protocols":              fixed(nil, empty{}),
	"JoinGroup.Name":                   fixed("range", ""),
	"SyncGroup.ProtocolType":           fixed("consumer", null{}, "", "other"),
	"SyncGroup.Protocol":               fixed("range", null{}, "", "other"),
	"ListGroups.StatesFilter":          fixed(empty{}, nil),
	"ListGroups.StatesFilter[]":        fixed("Empty", "empty", "nothing", ""),
	"ListGroups.TypesFilter":           fixed(empty{}, nil),
	"ListGroups.TypesFilter[]":         fixed("Classic", "consumer", "nothing", ""),

	"CreateTopics.Topic":             fresh("new", orders, "", "a/b", ".", "__consumer_offsets"),
	"CreateTopics.NumPartitions":     fixed(1, -1, 0, -2, 2),
	"CreateTopics.ReplicationFactor": fixed(1, -1, 0, -2, 2),
	"CreateTopics.ReplicaAssignment": fixed(empty{}, nil, twice{}),
	"CreateTopics.Configs":           fixed(empty{}, nil, twice{}),
	"CreateTopics.Name":              fixed("retention.ms", "", unknownName),
	"CreateTopics.Value":             fixed("1000", null{}, "", "x", "-2"),
	"DeleteTopics.Topic":             fixed(unknownName, "", "a/b", null{}),
	"DeleteTopics.TopicID":           fixed(nil, [16]byte{1, 2, 3}),
	"DeleteRecords.Offset":           fixed(0, -1, 1, -2, 1<<40),

	"InitProducerID.TransactionalID":          fresh("txn", "", null{}),
	"InitProducerID.TransactionTimeoutMillis": fixed(60_000, 0, -1, math.MaxInt32),
	"InitProducerID.ProducerID":               fixed(-1, 5, -2),
	"InitProducerID.ProducerEpoch":            fixed(-1, 5, -2),
	"WriteTxnMarkers.Partitions":              fixed(nil, empty{}),
	"WriteTxnMarkers.Topics":                  fixed(nil, empty{}),
	"WriteTxnMarkers.TransactionVersion":      fixed(0, 1, 2, 99),

	"ResourceType":                                   fixed(2, 4, 8, 16, 32, 0, 1, 99),
	"ResourceTypes[]":                                fixed(2, 4, 8, 16, 32, 0, 1, 99),
	"ResourceName":                                   fixed(configured, "", "1", "9", unknownName, "a/b"),
	"DescribeConfigs.ConfigNames":                    fixed(null{}, nil, empty{}, twice{}),
	"DescribeConfigs.ConfigNames[]":                  fixed("retention.ms", "", unknownName),
	"AlterConfigs.Name":                              fixed("retention.ms", "", unknownName, "cleanup.policy"),
	"AlterConfigs.Value":                             fixed("100000", null{}, "", "x", "-2"),
	"IncrementalAlterConfigs.Name":                   fixed("retention.ms", "", unknownName, "cleanup.policy"),
	"IncrementalAlterConfigs.Value":                  fixed("100000", null{}, "", "x", "-2"),
	"IncrementalAlterConfigs.Op":                     fixed(0, 1, 2, 3, 4, -1),
	"AlterReplicaLogDirs.Dir":                        func(f *filler) choice { return choice{f.b.Dir, []any{"/nowhere", "", "relative"}} },
	"CreatePartitions.Topic":                         fixed(configured, unknownName, "", "a/b"),
	"CreatePartitions.Count":                         fixed(1, 0, -1, 2, 3, 100_000),
	"CreatePartitions.Assignment":                    fixed(null{}, empty{}, nil, twice{}),
	"DeleteGroups.Groups[]":                          fixed(unknownName, ""),
	"OffsetDelete.Group":                             fixed("committed", "", unknownName),
	"ElectLeaders.ElectionType":                      fixed(0, 1, 2, -1),
	"AlterPartitionAssignments.Replicas":             fixed(nil, null{}, empty{}, twice{}),
	"DescribeQuorum.Topic":                           fixed("__cluster_metadata", orders, ""),
	"UpdateFeatures.Feature":                         fixed(unknownName, "", "metadata.version", "transaction.version", "group.version"),
	"UpdateFeatures.MaxVersionLevel":                 fixed(1, 0, -1, 99),
	"UpdateFeatures.UpgradeType":                     fixed(1, 0, 2, 3, 4),
	"UpdateFeatures.ValidateOnly":                    fixed(true),
	"DescribeCluster.EndpointType":                   fixed(1, 0, 2, 3),
	"UnregisterBroker.BrokerID":                      fixed(9, -1, math.MaxInt32),
	"ListTransactions.StateFilters":                  fixed(empty{}, nil),
	"ListTransactions.StateFilters[]":                fixed("Empty", "empty", "nothing", ""),
	"ListTransactions.ProducerIDFilters":             fixed(empty{}, nil),
	"ListTransactions.DurationFilterMillis":          fixed(-1, 0, int64(math.MaxInt64)),
	"ListTransactions.TransactionalIDPattern":        fixed(null{}, "", "tr.*", "("),
	"DescribeTopicPartitions.ResponsePartitionLimit": fixed(2000, 1, 0, -1),
	"DescribeTopicPartitions.Cursor":                 fixed(null{}, struct{}{}),
	"AddRaftVoter.Listeners":                         fixed(nil, empty{}, twice{}),
	"AddRaftVoter.Name":                              fixed("CONTROLLER", "", unknownName),
	"AddRaftVoter.Host":                              fixed("127.0.0.1", ""),
	"AddRaftVoter.Port":                              fixed(1, 0),

	"DescribeACLs.ResourceType":        fixed(1, 2, 3, 4, 0, 99),
	"DescribeACLs.ResourceName":        fixed(null{}, orders, "*", unknownName, ""),
	"DescribeACLs.ResourcePatternType": fixed(1, 2, 3, 4, 0, 99),
	"DescribeACLs.Operation":           fixed(1, 3, 2, 0, 99),
	"DescribeACLs.PermissionType":      fixed(1, 2, 3, 0, 99),
	"DeleteACLs.ResourceType":          fixed(2, 1, 3, 4, 0, 99),
	"DeleteACLs.ResourceName":          fixed(unknownName, orders, null{}, "*", ""),
	"DeleteACLs.ResourcePatternType":   fixed(3, 1, 2, 4, 0, 99),
	"DeleteACLs.Operation":             fixed(1, 3, 2, 0, 99),
	"DeleteACLs.PermissionType":        fixed(1, 2, 3, 0, 99),
	"CreateACLs.ResourceType":          fixed(2, 3, 4, 5, 6, 7, 8, 1, 0, 99),
	"CreateACLs.ResourceName":          fixed(orders, "*", "kafka-cluster", unknownName, ""),
	"CreateACLs.ResourcePatternType":   fixed(3, 4, 1, 2, 0, 99),
	"CreateACLs.Operation":             fixed(3, 2, 9, 15, 16, 1, 0, 99),
	"CreateACLs.PermissionType":        fixed(3, 2, 1, 0, 99),
	"Principal":                        fixed("User:alice", "alice", "", "User:*", ":"),
	"Host":                             fixed("*", "", "10.0.0.1", "10.0.0.0/8", "10.0.0.0/33", "10.0.0.0/", "::/0", "::/129", "host"),

	"DescribeClientQuotas.EntityType": fixed("user", "client-id", "ip", "", unknownName),
	"DescribeClientQuotas.MatchType":  fixed(0, 1, 2, 3, -1),
	"DescribeClientQuotas.Match":      fixed("alice", null{}, "10.0.0.1", ""),
	"AlterClientQuotas.Type":          fixed("user", "client-id", "ip", "", unknownName),
	"AlterClientQuotas.Name":          fixed("alice", null{}, "10.0.0.1", ""),
	"AlterClientQuotas.Key": fixed(
		"producer_byte_rate",
		"consumer_byte_rate",
		"request_percentage",
		"connection_creation_rate",
		"",
		unknownName,
	),
	"AlterClientQuotas.Value": fixed(1024, 0, -1, 0.5, 1.5, 1e10, 1e30),

	"DescribeUserSCRAMCredentials.Users":       fixed(null{}, nil, empty{}, twice{}),
	"DescribeUserSCRAMCredentials.Name":        fixed("alice", "", unknownName),
	"CreateDelegationToken.OwnerPrincipalType": fixed("User", "Group", ""),
	"CreateDelegationToken.OwnerPrincipalName": fixed("alice", "", "a:b", null{}),
	"CreateDelegationToken.PrincipalType":      fixed("User", "Group", ""),
	"DescribeDelegationToken.Owners":           fixed(null{}, nil, empty{}, twice{}),
	"AlterUserSCRAMCredentials.Name":           fixed("alice", "", "bob", unknownName),
	"AlterUserSCRAMCredentials.Mechanism":      fixed(1, 2, 3, 0, -1),
	"AlterUserSCRAMCredentials.Iterations":     fixed(4096, 0, -1, 4095, 16384, 16385),
	"AlterUserSCRAMCredentials.Salt":           fixed([]byte("salt"), []byte{}),
	"AlterUserSCRAMCredentials.SaltedPassword": fixed([]byte("salted password"), []byte{}),
	"AlterUserSCRAMCredentials.Deletions":      fixed(empty{}, nil, twice{}),
	"AlterUserSCRAMCredentials.Upsertions":     fixed(nil, empty{}, twice{}),
}
