// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/access/authorizer"
)

// refusal is the response to a request that fails as a whole.
func refusal(req kmsg.Request, err *kerr.Error) kmsg.Response {
	resp := authorizer.Refuse(req, err)
	switch r := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		if err.Code == kerr.UnsupportedVersion.Code { // Every client can read version 0, and finds there which version to try next.
			r.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: int16(kmsg.ApiVersions), MaxVersion: max(r.Version-1, 0)}}
			r.Version = 0
		}
	case *kmsg.InitProducerIDResponse:
		r.ProducerEpoch = -1
	case *kmsg.DescribeUserSCRAMCredentialsResponse:
		for _, user := range req.(*kmsg.DescribeUserSCRAMCredentialsRequest).Users {
			r.Results = append(r.Results, kmsg.DescribeUserSCRAMCredentialsResponseResult{User: user.Name, ErrorCode: err.Code})
		}
	case *kmsg.DescribeLogDirsResponse:
		if r.Version < 3 { // Only a directory has an error code in these versions.
			r.Dirs = []kmsg.DescribeLogDirsResponseDir{{ErrorCode: err.Code}}
		}
	}
	return resp
}

// addErrors adds the removed parts to the response to the rest of the request.
func (s *selection) addErrors(resp kmsg.Response) {
	for _, f := range s.failures {
		f.addToPartitions(resp)
		f.addToOffsets(resp)
		f.addToAcknowledgements(resp)
		f.addToMetadata(resp, s.isListing)
		f.addToTopics(resp)
		f.addToGroups(resp)
	}
}

// entry returns the element of a list that is wanted, and adds blank if there is none. Some clients read only the last of two
// entries for one topic.
func entry[T any](list *[]T, blank T, isWanted func(T) bool) *T {
	i := slices.IndexFunc(*list, isWanted)
	if i < 0 {
		i, *list = len(*list), append(*list, blank)
	}
	return &(*list)[i]
}

func (f failure) isOf(name string, id [16]byte) bool { return name == f.name && id == f.id }

// nullableName is null for a topic that the request identifies by its id.
func (f failure) nullableName() *string {
	if f.id != noID {
		return nil
	}
	return &f.name
}

func (f failure) addToPartitions(resp kmsg.Response) {
	switch r := resp.(type) {
	case *kmsg.ProduceResponse:
		t := entry(&r.Topics, kmsg.ProduceResponseTopic{Topic: f.name, TopicID: f.id}, func(t kmsg.ProduceResponseTopic) bool {
			return f.isOf(t.Topic, t.TopicID)
		})
		p := kmsg.NewProduceResponseTopicPartition()
		p.Partition, p.ErrorCode = f.Partition, f.code
		p.BaseOffset = -1
		t.Partitions = append(t.Partitions, p)
	case *kmsg.ListOffsetsResponse:
		t := entry(&r.Topics, kmsg.ListOffsetsResponseTopic{Topic: f.name}, func(t kmsg.ListOffsetsResponseTopic) bool {
			return t.Topic == f.name
		})
		p := kmsg.NewListOffsetsResponseTopicPartition()
		p.Partition, p.ErrorCode = f.Partition, f.code
		t.Partitions = append(t.Partitions, p)
	case *kmsg.OffsetForLeaderEpochResponse:
		t := entry(&r.Topics, kmsg.OffsetForLeaderEpochResponseTopic{Topic: f.name}, func(t kmsg.OffsetForLeaderEpochResponseTopic) bool {
			return t.Topic == f.name
		})
		p := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
		p.Partition, p.ErrorCode = f.Partition, f.code
		t.Partitions = append(t.Partitions, p)
	case *kmsg.DeleteRecordsResponse:
		t := entry(&r.Topics, kmsg.DeleteRecordsResponseTopic{Topic: f.name}, func(t kmsg.DeleteRecordsResponseTopic) bool {
			return t.Topic == f.name
		})
		p := kmsg.NewDeleteRecordsResponseTopicPartition()
		p.Partition, p.ErrorCode = f.Partition, f.code
		p.LowWatermark = -1
		t.Partitions = append(t.Partitions, p)
	case *kmsg.DescribeProducersResponse:
		t := entry(&r.Topics, kmsg.DescribeProducersResponseTopic{Topic: f.name}, func(t kmsg.DescribeProducersResponseTopic) bool {
			return t.Topic == f.name
		})
		t.Partitions = append(t.Partitions, kmsg.DescribeProducersResponseTopicPartition{Partition: f.Partition, ErrorCode: f.code})
	case *kmsg.AddPartitionsToTxnResponse:
		t := entry(&r.Topics, kmsg.AddPartitionsToTxnResponseTopic{Topic: f.name}, func(t kmsg.AddPartitionsToTxnResponseTopic) bool {
			return t.Topic == f.name
		})
		t.Partitions = append(t.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: f.Partition, ErrorCode: f.code})
	}
}

func (f failure) addToOffsets(resp kmsg.Response) {
	switch r := resp.(type) {
	case *kmsg.OffsetCommitResponse:
		t := entry(&r.Topics, kmsg.OffsetCommitResponseTopic{Topic: f.name, TopicID: f.id}, func(t kmsg.OffsetCommitResponseTopic) bool {
			return f.isOf(t.Topic, t.TopicID)
		})
		t.Partitions = append(t.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: f.Partition, ErrorCode: f.code})
	case *kmsg.TxnOffsetCommitResponse:
		blank := kmsg.TxnOffsetCommitResponseTopic{Topic: f.name, TopicID: f.id}
		t := entry(&r.Topics, blank, func(t kmsg.TxnOffsetCommitResponseTopic) bool { return f.isOf(t.Topic, t.TopicID) })
		t.Partitions = append(t.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition{Partition: f.Partition, ErrorCode: f.code})
	case *kmsg.OffsetDeleteResponse:
		t := entry(&r.Topics, kmsg.OffsetDeleteResponseTopic{Topic: f.name}, func(t kmsg.OffsetDeleteResponseTopic) bool {
			return t.Topic == f.name
		})
		t.Partitions = append(t.Partitions, kmsg.OffsetDeleteResponseTopicPartition{Partition: f.Partition, ErrorCode: f.code})
	case *kmsg.OffsetFetchResponse:
		f.addToFetchedOffsets(r)
	}
}

func (f failure) addToFetchedOffsets(r *kmsg.OffsetFetchResponse) {
	switch isGroup := f.Partition == noPartition; {
	case r.Version < 8 && isGroup:
		r.ErrorCode = f.code
	case r.Version < 8:
		t := entry(&r.Topics, kmsg.OffsetFetchResponseTopic{Topic: f.name}, func(t kmsg.OffsetFetchResponseTopic) bool {
			return t.Topic == f.name
		})
		t.Partitions = append(t.Partitions, kmsg.OffsetFetchResponseTopicPartition{
			Partition: f.Partition, ErrorCode: f.code, Offset: -1, LeaderEpoch: -1, Metadata: new(string),
		})
	case isGroup:
		r.Groups = append(r.Groups, kmsg.OffsetFetchResponseGroup{Group: f.Group, ErrorCode: f.code})
	default:
		g := entry(&r.Groups, kmsg.OffsetFetchResponseGroup{Group: f.Group}, func(g kmsg.OffsetFetchResponseGroup) bool {
			return g.Group == f.Group
		})
		blank := kmsg.OffsetFetchResponseGroupTopic{Topic: f.name, TopicID: f.id}
		t := entry(&g.Topics, blank, func(t kmsg.OffsetFetchResponseGroupTopic) bool { return f.isOf(t.Topic, t.TopicID) })
		t.Partitions = append(t.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{
			Partition: f.Partition, ErrorCode: f.code, Offset: -1, LeaderEpoch: -1, Metadata: new(string),
		})
	}
}

// addToAcknowledgements can find the partition in the response, because the partition has stayed in its session.
func (f failure) addToAcknowledgements(resp kmsg.Response) {
	switch r := resp.(type) {
	case *kmsg.ShareFetchResponse:
		t := entry(&r.Topics, kmsg.ShareFetchResponseTopic{TopicID: f.id}, func(t kmsg.ShareFetchResponseTopic) bool {
			return t.TopicID == f.id
		})
		blank := kmsg.ShareFetchResponseTopicPartition{Partition: f.Partition, Records: []byte{}}
		p := entry(&t.Partitions, blank, func(p kmsg.ShareFetchResponseTopicPartition) bool { return p.Partition == f.Partition })
		p.AcknowledgeErrorCode, p.AcknowledgeErrorMessage = f.code, nil
	case *kmsg.ShareAcknowledgeResponse:
		t := entry(&r.Topics, kmsg.ShareAcknowledgeResponseTopic{TopicID: f.id}, func(t kmsg.ShareAcknowledgeResponseTopic) bool {
			return t.TopicID == f.id
		})
		blank := kmsg.ShareAcknowledgeResponseTopicPartition{Partition: f.Partition}
		p := entry(&t.Partitions, blank, func(p kmsg.ShareAcknowledgeResponseTopicPartition) bool { return p.Partition == f.Partition })
		p.ErrorCode, p.ErrorMessage = f.code, nil
		p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = -1, -1
	}
}

// addToMetadata leaves a topic out of a listing, as Kafka does with those that are missing or that the client may not describe.
func (f failure) addToMetadata(resp kmsg.Response, isListing bool) {
	switch r := resp.(type) {
	case *kmsg.MetadataResponse:
		if f.Partition != noPartition {
			f.addToLeaders(r)
			return
		}
		drop(&r.Topics, func(t kmsg.MetadataResponseTopic) bool { return textOf(t.Topic) == f.Topic })
		if !isListing {
			t := kmsg.NewMetadataResponseTopic()
			t.Topic, t.TopicID = f.nullableName(), f.id
			t.ErrorCode = f.code
			r.Topics = append(r.Topics, t)
		}
	case *kmsg.DescribeTopicPartitionsResponse:
		drop(&r.Topics, func(t kmsg.DescribeTopicPartitionsResponseTopic) bool { return textOf(t.Topic) == f.Topic })
		if !isListing {
			t := kmsg.NewDescribeTopicPartitionsResponseTopic()
			t.Topic, t.ErrorCode = &f.name, f.code
			r.Topics = append(r.Topics, t)
		}
	}
}

func (f failure) addToLeaders(r *kmsg.MetadataResponse) {
	for _, t := range r.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if textOf(t.Topic) != f.Topic || p.Partition != f.Partition {
				continue
			}
			p.ErrorCode = f.code
			if f.code != kerr.ReplicaNotAvailable.Code {
				p.Leader = -1
			}
		}
	}
}

func (f failure) addToTopics(resp kmsg.Response) {
	switch r := resp.(type) {
	case *kmsg.CreateTopicsResponse:
		t := kmsg.NewCreateTopicsResponseTopic()
		t.Topic, t.ErrorCode = f.name, f.code
		t.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
		r.Topics = append(r.Topics, t)
	case *kmsg.CreatePartitionsResponse:
		r.Topics = append(r.Topics, kmsg.CreatePartitionsResponseTopic{Topic: f.name, ErrorCode: f.code})
	case *kmsg.DeleteTopicsResponse:
		r.Topics = append(r.Topics, kmsg.DeleteTopicsResponseTopic{Topic: f.nullableName(), TopicID: f.id, ErrorCode: f.code})
	case *kmsg.DescribeConfigsResponse:
		r.Resources = append(r.Resources, kmsg.DescribeConfigsResponseResource{
			ResourceType: f.resource, ResourceName: f.name, ErrorCode: f.code,
		})
	case *kmsg.AlterConfigsResponse:
		r.Resources = append(r.Resources, kmsg.AlterConfigsResponseResource{
			ResourceType: f.resource, ResourceName: f.name, ErrorCode: f.code,
		})
	case *kmsg.IncrementalAlterConfigsResponse:
		r.Resources = append(r.Resources, kmsg.IncrementalAlterConfigsResponseResource{
			ResourceType: f.resource, ResourceName: f.name, ErrorCode: f.code,
		})
	}
}

func (f failure) addToGroups(resp kmsg.Response) {
	switch r := resp.(type) {
	case *kmsg.FindCoordinatorResponse: // Each version encodes only one of the two forms.
		r.ErrorCode, r.NodeID, r.Port = f.code, -1, -1
		r.Coordinators = append(r.Coordinators, kmsg.FindCoordinatorResponseCoordinator{
			Key: f.name, NodeID: -1, Port: -1, ErrorCode: f.code,
		})
	case *kmsg.DeleteGroupsResponse:
		r.Groups = append(r.Groups, kmsg.DeleteGroupsResponseGroup{Group: f.name, ErrorCode: f.code})
	case *kmsg.DescribeGroupsResponse:
		g := kmsg.NewDescribeGroupsResponseGroup()
		g.Group, g.ErrorCode = f.name, f.code
		r.Groups = append(r.Groups, g)
	case *kmsg.ConsumerGroupDescribeResponse:
		g := kmsg.NewConsumerGroupDescribeResponseGroup()
		g.Group, g.ErrorCode = f.name, f.code
		r.Groups = append(r.Groups, g)
	case *kmsg.ShareGroupDescribeResponse:
		g := kmsg.NewShareGroupDescribeResponseGroup()
		g.GroupID, g.ErrorCode = f.name, f.code
		r.Groups = append(r.Groups, g)
	case *kmsg.StreamsGroupDescribeResponse:
		g := kmsg.NewStreamsGroupDescribeResponseGroup()
		g.Group, g.ErrorCode = f.name, f.code
		r.Groups = append(r.Groups, g)
	case *kmsg.DescribeShareGroupOffsetsResponse:
		r.Groups = append(r.Groups, kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: f.name, ErrorCode: f.code})
	case *kmsg.DescribeTransactionsResponse:
		r.TransactionStates = append(r.TransactionStates, kmsg.DescribeTransactionsResponseTransactionState{
			TransactionalID: f.name, ErrorCode: f.code,
		})
	}
}
