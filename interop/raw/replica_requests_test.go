//go:build interop && unix

// SPDX-License-Identifier: Apache-2.0

package raw

import "github.com/twmb/franz-go/pkg/kmsg"

// request makes a request for one of the brokers, whose topic ids differ.
type request func(b *Broker) kmsg.Request

const (
	logEnd, logStart = -1, -2 // timestamps of ListOffsets
	debugReplica     = -2     // the replica id with which followers answer ListOffsets too

	preferredElection, uncleanElection = 0, 1
)

func assigned(name, minISR string, replicas ...int32) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, -1, -1
	t.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	t.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: &minISR}}
	return t
}

func createWithFactor(factor int16) request {
	return func(*Broker) kmsg.Request {
		r := kmsg.NewPtrCreateTopicsRequest()
		r.Version, r.ValidateOnly = 7, true
		r.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "new", NumPartitions: 1, ReplicationFactor: factor}}
		return r
	}
}

func produce(topic string, acks int16, timeoutMillis int32) request {
	return func(*Broker) kmsg.Request {
		r := kmsg.NewPtrProduceRequest()
		r.Version, r.Acks, r.TimeoutMillis = 11, acks, timeoutMillis
		r.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch()}}}}
		return r
	}
}

func fetch(topic string, offset int64, leaderEpoch int32) request {
	return func(b *Broker) kmsg.Request {
		p := kmsg.NewFetchRequestTopicPartition()
		p.FetchOffset, p.CurrentLeaderEpoch, p.PartitionMaxBytes = offset, leaderEpoch, 1<<20
		r := kmsg.NewPtrFetchRequest()
		r.Version, r.SessionEpoch = 17, -1
		r.Topics = []kmsg.FetchRequestTopic{{TopicID: b.topicID(topic), Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		return r
	}
}

func listOffsets(topic string, replica int32, timestamp int64, leaderEpoch int32) request {
	return func(*Broker) kmsg.Request {
		r := kmsg.NewPtrListOffsetsRequest()
		r.Version, r.ReplicaID = 8, replica
		r.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{
			{CurrentLeaderEpoch: leaderEpoch, Timestamp: timestamp},
		}}}
		return r
	}
}

// epochEnd asks where leader epoch 0 ends.
func epochEnd(topic string, leaderEpoch int32) request {
	return func(*Broker) kmsg.Request {
		r := kmsg.NewPtrOffsetForLeaderEpochRequest()
		r.Version, r.ReplicaID = 4, -1
		r.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{
			{CurrentLeaderEpoch: leaderEpoch},
		}}}
		return r
	}
}

func deleteRecords(topic string, offset int64, timeoutMillis int32) request {
	return func(*Broker) kmsg.Request {
		r := kmsg.NewPtrDeleteRecordsRequest()
		r.Version, r.TimeoutMillis = 2, timeoutMillis
		r.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: offset}}}}
		return r
	}
}

func describeProducers(topic string) request {
	return func(*Broker) kmsg.Request {
		r := kmsg.NewPtrDescribeProducersRequest()
		r.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: topic, Partitions: []int32{0}}}
		return r
	}
}

func elect(kind int8) request {
	return func(*Broker) kmsg.Request {
		r := kmsg.NewPtrElectLeadersRequest()
		r.Version, r.ElectionType = 2, kind
		for _, topic := range replicatedTopics {
			r.Topics = append(r.Topics, kmsg.ElectLeadersRequestTopic{Topic: topic, Partitions: []int32{0}})
		}
		return r
	}
}

// reassign cancels the reassignment if there are no replicas.
func reassign(topic string, replicas ...int32) request {
	return func(*Broker) kmsg.Request {
		r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		partitions := []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}}
		r.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic, Partitions: partitions}}
		return r
	}
}

func listReassignments(*Broker) kmsg.Request { return kmsg.NewPtrListPartitionReassignmentsRequest() }

func metadata(*Broker) kmsg.Request {
	r := kmsg.NewPtrMetadataRequest()
	r.Version = 12
	return r
}

func describeTopicPartitions(*Broker) kmsg.Request {
	return kmsg.NewPtrDescribeTopicPartitionsRequest()
}

func describeCluster(*Broker) kmsg.Request {
	r := kmsg.NewPtrDescribeClusterRequest()
	r.Version, r.IncludeFencedBrokers = 2, true
	return r
}

func describeLogDirs(*Broker) kmsg.Request {
	r := kmsg.NewPtrDescribeLogDirsRequest()
	r.Version = 3
	return r
}
