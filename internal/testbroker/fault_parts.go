// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"fmt"
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

// Part is a group, a topic or a partition that a request is about. The partition of a group's request has the group too.
type Part struct {
	Group, Topic string
	Partition    int32 // It is -1 for a group or a whole topic.
}

const noPartition = -1

func (p Part) String() string {
	switch {
	case p.Topic == "":
		return "group " + p.Group
	case p.Partition == noPartition:
		return p.Topic
	}
	return fmt.Sprintf("%s-%d", p.Topic, p.Partition)
}

// selection visits the parts of a request, and removes those that fail. It visits a group or a topic before its partitions.
type selection struct {
	topics topicSource
	// codeOf returns the error code of a part, or 0.
	codeOf func(Part) int16

	failures []failure
	// kept is 0 if nothing is left for the broker to do.
	kept int
	// isListing tells that the request asks for all topics.
	isListing bool
}

// topicSource is a *meta.Image.
type topicSource interface {
	Topic(name string) *meta.Topic
	TopicByID(id meta.UUID) *meta.Topic
	Topics() iter.Seq[*meta.Topic]
}

// failure is a removed part.
type failure struct {
	Part
	code int16
	// name and id are as in the request, which usually has only one of them.
	name     string
	id       [16]byte
	resource kmsg.ConfigResourceType
}

func (s *selection) fails(f failure) bool {
	f.code = s.codeOf(f.Part)
	if f.code == 0 {
		s.kept++
		return false
	}
	s.failures = append(s.failures, f)
	return true
}

func (s *selection) failsGroup(id string) bool {
	return s.fails(failure{Part: Part{id, "", noPartition}, name: id})
}

// failsOther is for an element at which no fault can be aimed, such as a transactional id.
func (s *selection) failsOther(name string) bool {
	return s.fails(failure{Part: Part{Partition: noPartition}, name: name})
}

func (s *selection) failsTopic(name string, id [16]byte) bool {
	return s.failsPartition("", name, id, noPartition)
}

func (s *selection) failsPartition(group, name string, id [16]byte, partition int32) bool {
	return s.fails(failure{Part: Part{group, s.topicName(name, id), partition}, name: name, id: id})
}

func (s *selection) failsResource(resource kmsg.ConfigResourceType, name string) bool {
	f := failure{Part: Part{Partition: noPartition}, name: name, resource: resource}
	switch resource {
	case kmsg.ConfigResourceTypeTopic:
		f.Topic = name
	case kmsg.ConfigResourceTypeGroupConfig:
		f.Group = name
	}
	return s.fails(f)
}

// noID stands for the id of a topic in a request that has only names.
var noID [16]byte

func (s *selection) topicName(name string, id [16]byte) string {
	if id == noID {
		return name
	}
	if t := s.topics.TopicByID(id); t != nil {
		return t.Name
	}
	return name
}

func textOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func drop[T any](list *[]T, fails func(T) bool) { *list = slices.DeleteFunc(*list, fails) }

func (s *selection) remove(req kmsg.Request) {
	s.removePartitions(req)
	s.removeOffsets(req)
	s.removeTopics(req)
	s.removeGroups(req)
}

func (s *selection) removePartitions(req kmsg.Request) {
	switch q := req.(type) {
	case *kmsg.ProduceRequest:
		for i, t := range q.Topics {
			drop(&q.Topics[i].Partitions, func(p kmsg.ProduceRequestTopicPartition) bool {
				return s.failsPartition("", t.Topic, t.TopicID, p.Partition)
			})
		}
	case *kmsg.FetchRequest: // Its errors come from the reads, so its partitions are only visited.
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				s.failsPartition("", t.Topic, t.TopicID, p.Partition)
			}
		}
	case *kmsg.ListOffsetsRequest:
		for i, t := range q.Topics {
			drop(&q.Topics[i].Partitions, func(p kmsg.ListOffsetsRequestTopicPartition) bool {
				return s.failsPartition("", t.Topic, noID, p.Partition)
			})
		}
	case *kmsg.OffsetForLeaderEpochRequest:
		for i, t := range q.Topics {
			drop(&q.Topics[i].Partitions, func(p kmsg.OffsetForLeaderEpochRequestTopicPartition) bool {
				return s.failsPartition("", t.Topic, noID, p.Partition)
			})
		}
	case *kmsg.DeleteRecordsRequest:
		for i, t := range q.Topics {
			drop(&q.Topics[i].Partitions, func(p kmsg.DeleteRecordsRequestTopicPartition) bool {
				return s.failsPartition("", t.Topic, noID, p.Partition)
			})
		}
	case *kmsg.DescribeProducersRequest:
		for i, t := range q.Topics {
			drop(&q.Topics[i].Partitions, func(p int32) bool { return s.failsPartition("", t.Topic, noID, p) })
		}
	case *kmsg.AddPartitionsToTxnRequest: // Kafka adds all partitions or none.
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				if !s.failsPartition("", t.Topic, noID, p) {
					skipped := failure{Part: Part{"", t.Topic, p}, name: t.Topic, code: kerr.OperationNotAttempted.Code}
					s.failures = append(s.failures, skipped)
				}
			}
		}
		s.kept = 0
	}
}

func (s *selection) removeOffsets(req kmsg.Request) {
	switch q := req.(type) {
	case *kmsg.OffsetCommitRequest:
		s.failsGroup(q.Group)
		for i, t := range q.Topics {
			drop(&q.Topics[i].Partitions, func(p kmsg.OffsetCommitRequestTopicPartition) bool {
				return s.failsPartition(q.Group, t.Topic, t.TopicID, p.Partition)
			})
		}
	case *kmsg.TxnOffsetCommitRequest:
		s.failsGroup(q.Group)
		for i, t := range q.Topics {
			drop(&q.Topics[i].Partitions, func(p kmsg.TxnOffsetCommitRequestTopicPartition) bool {
				return s.failsPartition(q.Group, t.Topic, t.TopicID, p.Partition)
			})
		}
	case *kmsg.OffsetDeleteRequest:
		s.failsGroup(q.Group)
		for i, t := range q.Topics {
			drop(&q.Topics[i].Partitions, func(p kmsg.OffsetDeleteRequestTopicPartition) bool {
				return s.failsPartition(q.Group, t.Topic, noID, p.Partition)
			})
		}
	case *kmsg.OffsetFetchRequest:
		s.removeFetchedOffsets(q)
	case *kmsg.ShareFetchRequest:
		s.failsGroup(textOf(q.GroupID))
		for _, t := range q.Topics {
			for i, p := range t.Partitions {
				if len(p.AcknowledgementBatches) > 0 && s.failsPartition(textOf(q.GroupID), "", t.TopicID, p.Partition) {
					batches := &t.Partitions[i].AcknowledgementBatches
					drop(batches, func(b kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch) bool {
						return !s.releases(b.AcknowledgeTypes)
					})
					q.MaxWaitMillis = 0 // The client waits for the outcome.
				}
			}
		}
	case *kmsg.ShareAcknowledgeRequest:
		s.failsGroup(textOf(q.GroupID))
		for _, t := range q.Topics {
			for i, p := range t.Partitions {
				if len(p.AcknowledgementBatches) > 0 && s.failsPartition(textOf(q.GroupID), "", t.TopicID, p.Partition) {
					batches := &t.Partitions[i].AcknowledgementBatches
					drop(batches, func(b kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch) bool {
						return !s.releases(b.AcknowledgeTypes)
					})
				}
			}
		}
	}
}

// The types of acknowledgements (KIP-932).
const (
	gapType     = 0
	releaseType = 2
)

// releases tells whether the latest failure means that the member has lost its records, as after a lock's end or a change of the
// leader. It then turns the acknowledgements into releases, so that the records are delivered again.
func (s *selection) releases(types []int8) bool {
	switch s.failures[len(s.failures)-1].code {
	case kerr.InvalidRecordState.Code, kerr.NotLeaderForPartition.Code, kerr.FencedLeaderEpoch.Code:
	default:
		return false
	}
	for i := range types {
		if types[i] != gapType {
			types[i] = releaseType
		}
	}
	return true
}

func (s *selection) removeFetchedOffsets(q *kmsg.OffsetFetchRequest) {
	if q.Version < 8 {
		if s.failsGroup(q.Group) && q.Version >= 2 { // Before version 2, only partitions have errors.
			return
		}
		for i, t := range q.Topics {
			drop(&q.Topics[i].Partitions, func(p int32) bool { return s.failsPartition(q.Group, t.Topic, noID, p) })
		}
		return
	}

	drop(&q.Groups, func(g kmsg.OffsetFetchRequestGroup) bool { return s.failsGroup(g.Group) })
	for _, g := range q.Groups {
		for i, t := range g.Topics {
			drop(&g.Topics[i].Partitions, func(p int32) bool { return s.failsPartition(g.Group, t.Topic, t.TopicID, p) })
		}
	}
}

func (s *selection) removeTopics(req kmsg.Request) {
	switch q := req.(type) {
	case *kmsg.MetadataRequest:
		s.kept++ // The response needs the brokers.
		if q.Topics == nil || (q.Version == 0 && len(q.Topics) == 0) {
			s.visitAllTopics(s.failsWithPartitions)
		}
		drop(&q.Topics, func(t kmsg.MetadataRequestTopic) bool { return s.failsWithPartitions(textOf(t.Topic), t.TopicID) })
	case *kmsg.DescribeTopicPartitionsRequest:
		if len(q.Topics) == 0 {
			s.visitAllTopics(s.failsTopic)
		}
		drop(&q.Topics, func(t kmsg.DescribeTopicPartitionsRequestTopic) bool { return s.failsTopic(t.Topic, noID) })
	case *kmsg.CreateTopicsRequest:
		drop(&q.Topics, func(t kmsg.CreateTopicsRequestTopic) bool { return s.failsTopic(t.Topic, noID) })
	case *kmsg.CreatePartitionsRequest:
		drop(&q.Topics, func(t kmsg.CreatePartitionsRequestTopic) bool { return s.failsTopic(t.Topic, noID) })
	case *kmsg.DeleteTopicsRequest:
		drop(&q.TopicNames, func(name string) bool { return s.failsTopic(name, noID) })
		drop(&q.Topics, func(t kmsg.DeleteTopicsRequestTopic) bool { return s.failsTopic(textOf(t.Topic), t.TopicID) })
	case *kmsg.DescribeConfigsRequest:
		drop(&q.Resources, func(r kmsg.DescribeConfigsRequestResource) bool {
			return s.failsResource(r.ResourceType, r.ResourceName)
		})
	case *kmsg.AlterConfigsRequest:
		drop(&q.Resources, func(r kmsg.AlterConfigsRequestResource) bool { return s.failsResource(r.ResourceType, r.ResourceName) })
	case *kmsg.IncrementalAlterConfigsRequest:
		drop(&q.Resources, func(r kmsg.IncrementalAlterConfigsRequestResource) bool {
			return s.failsResource(r.ResourceType, r.ResourceName)
		})
	}
}

func (s *selection) visitAllTopics(visit func(name string, id [16]byte) bool) {
	s.isListing = true
	for t := range s.topics.Topics() {
		visit(t.Name, noID)
	}
}

// failsWithPartitions is failsTopic for Metadata, whose response has all partitions of a topic that does not fail.
func (s *selection) failsWithPartitions(name string, id [16]byte) bool {
	if s.failsTopic(name, id) {
		return true
	}
	if t := s.topics.Topic(s.topicName(name, id)); t != nil {
		for partition := range t.Partitions() {
			s.failsPartition("", name, id, partition)
		}
	}
	return false
}

// groupKey is the type of FindCoordinator's keys that are the ids of groups.
const groupKey = 0

func (s *selection) removeGroups(req kmsg.Request) {
	switch q := req.(type) {
	case *kmsg.FindCoordinatorRequest:
		fails := s.failsOther
		if q.CoordinatorType == groupKey {
			fails = s.failsGroup
		}
		if q.Version < 4 {
			fails(q.CoordinatorKey)
		}
		drop(&q.CoordinatorKeys, fails)
	case *kmsg.DeleteGroupsRequest:
		drop(&q.Groups, s.failsGroup)
	case *kmsg.DescribeGroupsRequest:
		drop(&q.Groups, s.failsGroup)
	case *kmsg.ConsumerGroupDescribeRequest:
		drop(&q.Groups, s.failsGroup)
	case *kmsg.ShareGroupDescribeRequest:
		drop(&q.GroupIDs, s.failsGroup)
	case *kmsg.StreamsGroupDescribeRequest:
		drop(&q.Groups, s.failsGroup)
	case *kmsg.DescribeShareGroupOffsetsRequest:
		drop(&q.Groups, func(g kmsg.DescribeShareGroupOffsetsRequestGroup) bool { return s.failsGroup(g.GroupID) })
	case *kmsg.DescribeTransactionsRequest:
		drop(&q.TransactionalIDs, s.failsOther)

	// The following requests fail only as a whole, so their groups are only visited.
	case *kmsg.JoinGroupRequest:
		s.failsGroup(q.Group)
	case *kmsg.SyncGroupRequest:
		s.failsGroup(q.Group)
	case *kmsg.HeartbeatRequest:
		s.failsGroup(q.Group)
	case *kmsg.LeaveGroupRequest:
		s.failsGroup(q.Group)
	case *kmsg.AddOffsetsToTxnRequest:
		s.failsGroup(q.Group)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		s.failsGroup(q.Group)
	case *kmsg.ShareGroupHeartbeatRequest:
		s.failsGroup(q.GroupID)
	case *kmsg.StreamsGroupHeartbeatRequest:
		s.failsGroup(q.Group)
	case *kmsg.AlterShareGroupOffsetsRequest:
		s.failsGroup(q.GroupID)
	case *kmsg.DeleteShareGroupOffsetsRequest:
		s.failsGroup(q.GroupID)
	}
}
