// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file says at what a fault can be aimed, and where Kafka reports an error.

// aims are the fields of a Target that a request type has, besides the client id.
type aims struct{ group, topic, partition bool }

func aimsOf(key kmsg.Key) aims {
	switch key {
	case kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.Metadata, kmsg.OffsetForLeaderEpoch, kmsg.AddPartitionsToTxn,
		kmsg.DeleteRecords, kmsg.DescribeProducers:
		return aims{topic: true, partition: true}
	case kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.OffsetFetch, kmsg.OffsetDelete, kmsg.ShareFetch, kmsg.ShareAcknowledge:
		return aims{group: true, topic: true, partition: true}
	case kmsg.DescribeTopicPartitions, kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions:
		return aims{topic: true}
	case kmsg.DescribeConfigs, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs:
		return aims{group: true, topic: true}
	case kmsg.FindCoordinator, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.AddOffsetsToTxn,
		kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.StreamsGroupHeartbeat, kmsg.DeleteGroups, kmsg.DescribeGroups,
		kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe, kmsg.StreamsGroupDescribe, kmsg.DescribeShareGroupOffsets,
		kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets:
		return aims{group: true}
	}
	return aims{}
}

// scope is what one fault takes of a request.
type scope int

const (
	// ofRequest is the whole request.
	ofRequest scope = iota
	// ofElement is an element of the request's list, such as a partition, a topic or a group.
	ofElement
	// ofGroup and ofPartition are for requests that have both. A group includes its partitions.
	ofGroup
	ofPartition
	// ofRead is a partition at the time when a fetch reads it.
	ofRead
)

// isError compares codes, because an error can have another name than in package kerr.
func (f Fault) isError(among ...*kerr.Error) bool {
	return f.Effect == Fail && slices.ContainsFunc(among, func(e *kerr.Error) bool { return e.Code == f.Err.Code })
}

func (f Fault) isOfFetchSession() bool {
	return f.Request == kmsg.Fetch && f.isError(kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.FetchSessionTopicIDError)
}

func (f Fault) scope() scope {
	if f.Effect != Fail {
		return ofRequest
	}

	// A coordinator reports only these errors for single partitions.
	isOfPartition := f.isError(kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition, kerr.UnknownTopicID,
		kerr.OffsetMetadataTooLarge, kerr.UnstableOffsetCommit, kerr.GroupSubscribedToTopic)
	switch f.Request {
	case kmsg.Fetch:
		// Clients take an error of the whole response for one of their session, and hide it from the application.
		if !f.isOfFetchSession() {
			return ofRead
		}
	case kmsg.ShareFetch, kmsg.ShareAcknowledge:
		return f.shareScope()
	case kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.OffsetDelete, kmsg.AddPartitionsToTxn:
		if isOfPartition {
			return ofPartition
		}
	case kmsg.OffsetFetch:
		if isOfPartition {
			return ofPartition
		}
		return ofGroup
	case kmsg.Metadata:
		if !f.isError(kerr.RebootstrapRequired) {
			return ofElement
		}
	case kmsg.Produce, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DeleteRecords, kmsg.DescribeProducers,
		kmsg.DescribeTopicPartitions, kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.DescribeConfigs, kmsg.AlterConfigs,
		kmsg.IncrementalAlterConfigs, kmsg.FindCoordinator, kmsg.DeleteGroups, kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe,
		kmsg.ShareGroupDescribe, kmsg.StreamsGroupDescribe, kmsg.DescribeShareGroupOffsets, kmsg.DescribeTransactions:
		return ofElement
	}
	return ofRequest
}

func (f Fault) shareScope() scope {
	switch {
	case f.isError(kerr.GroupAuthorizationFailed, kerr.ShareSessionNotFound, kerr.InvalidShareSessionEpoch, kerr.ShareSessionLimitReached,
		kerr.UnknownMemberID, kerr.UnsupportedVersion):
		return ofRequest
	case f.Request == kmsg.ShareAcknowledge || f.isError(kerr.InvalidRecordState, kerr.InvalidRequest):
		return ofPartition // The error is the outcome of the partition's acknowledgements.
	}
	return ofRead
}

// Check returns an [InvalidError] for a fault that could not happen on Kafka, or could not be aimed as it says.
func (f Fault) Check() error {
	name, has := f.Request.Name(), aimsOf(f.Request)
	switch {
	case f.Partition != nil && f.Topic == "":
		return Invalidf("a fault for a partition needs its topic too")
	case f.Partition != nil && *f.Partition < 0:
		return Invalidf("the partition must be at least 0")
	case f.Topic != "" && !has.topic:
		return Invalidf("a fault of %s cannot be aimed at a topic; aim it at %s", name, has.instead())
	case f.Partition != nil && !has.partition:
		return Invalidf("a fault of %s cannot be aimed at a partition; aim it at the whole topic", name)
	case f.Group != "" && !has.group:
		return Invalidf("a fault of %s cannot be aimed at a group; aim it at %s", name, has.instead())
	case f.Group != "" && f.Topic != "" && !has.partition:
		return Invalidf("a fault of %s can be aimed at a topic or at a group, but not at both", name)
	case f.Effect == Fail && f.Times != 0:
		return f.checkError()
	}
	return nil
}

func (a aims) instead() string {
	switch {
	case a.group:
		return "a group or a client id"
	case a.topic:
		return "a topic or a client id"
	}
	return "a client id"
}

func (f Fault) checkError() error {
	name := f.Request.Name()
	isOfLeader := f.isError(kerr.LeaderNotAvailable, kerr.ReplicaNotAvailable, kerr.ListenerNotFound)
	switch scope := f.scope(); {
	case f.Request >= kmsg.InitializeShareGroupState && f.Request <= kmsg.ReadShareGroupStateSummary, f.Request.Request() == nil:
		return Invalidf("only brokers send the request type %d (%s), so it cannot fail with an error", f.Request, name)
	case f.Request == kmsg.JoinGroup && f.isError(kerr.MemberIDRequired):
		return Invalidf("%s cannot be injected: it is no failure, but gives a new member its id", f.Err.Message)
	case f.Topic != "" && (scope == ofRequest || scope == ofGroup):
		return Invalidf("Kafka does not report %s for single topics of %s, so leave out the topic", f.Err.Message, name)
	case f.Partition != nil && f.Request == kmsg.Metadata && !isOfLeader:
		return Invalidf("Kafka does not report %s for single partitions of %s, so leave out the partition", f.Err.Message, name)
	}
	return nil
}

// covers tells whether a part of a request is one that the fault is aimed at.
func (f Fault) covers(p Part) bool {
	if scope := f.scope(); p.Topic == "" && (scope == ofPartition || scope == ofRead) {
		return false
	}
	isOfTopic := (f.Topic == "" || f.Topic == p.Topic) && (f.Partition == nil || *f.Partition == p.Partition)
	return isOfTopic && (f.Group == "" || f.Group == p.Group)
}

// canHit tells whether a client would notice the fault in the response to a request. req is nil if it was not decoded.
func (f Fault) canHit(req kmsg.Request) bool {
	if f.isOfFetchSession() {
		fetch, ok := req.(*kmsg.FetchRequest)
		return ok && fetch.SessionEpoch > 0
	}
	if f.Request == kmsg.Metadata && f.isError(kerr.RebootstrapRequired) {
		return req != nil && req.GetVersion() >= 13
	}
	return f.Effect != Fail || req != nil || f.scope() == ofRead
}

// errorIn returns the fault's error as Kafka reports it in a version of the request. Older clients do not know the newer errors.
func (f Fault) errorIn(version int16) *kerr.Error {
	fencedSince := map[kmsg.Key]int16{kmsg.InitProducerID: 4, kmsg.AddPartitionsToTxn: 2, kmsg.AddOffsetsToTxn: 2, kmsg.EndTxn: 2}
	switch {
	case f.isError(kerr.ProducerFenced) && version < fencedSince[f.Request]:
		return kerr.InvalidProducerEpoch
	case f.isError(kerr.NotLeaderForPartition), f.isError(kerr.KafkaStorageError) && f.Request == kmsg.Produce && version < 4:
		return kerr.NotLeaderForPartition
	}
	return f.Err
}
