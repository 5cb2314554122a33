// SPDX-License-Identifier: Apache-2.0

package share

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/apierror"
)

// Request returns the request for one or more operations of the same kind and group.
func Request(ops []Op) kmsg.Request {
	group := ops[0].Key.Group
	switch ops[0].Kind {
	case Initialize:
		return &kmsg.InitializeShareGroupStateRequest{GroupID: group, Topics: each(ops, topicToInitialize)}
	case Read:
		return &kmsg.ReadShareGroupStateRequest{GroupID: group, Topics: each(ops, topicToRead)}
	case Write:
		return &kmsg.WriteShareGroupStateRequest{Version: 1, GroupID: group, Topics: each(ops, topicToWrite)}
	case Delete:
		return &kmsg.DeleteShareGroupStateRequest{GroupID: group, Topics: each(ops, topicToDelete)}
	default:
		return &kmsg.ReadShareGroupStateSummaryRequest{Version: 1, GroupID: group, Topics: each(ops, topicToSummarize)}
	}
}

func each[T any](ops []Op, convert func(Op) T) []T {
	all := make([]T, len(ops))
	for i, op := range ops {
		all[i] = convert(op)
	}
	return all
}

func topicToInitialize(op Op) (t kmsg.InitializeShareGroupStateRequestTopic) {
	p := kmsg.InitializeShareGroupStateRequestTopicPartition{Partition: op.Key.Partition, StateEpoch: op.StateEpoch, StartOffset: op.Start}
	t.TopicID, t.Partitions = op.Key.Topic, append(t.Partitions, p)
	return t
}

func topicToRead(op Op) (t kmsg.ReadShareGroupStateRequestTopic) {
	p := kmsg.ReadShareGroupStateRequestTopicPartition{Partition: op.Key.Partition, LeaderEpoch: op.LeaderEpoch}
	t.TopicID, t.Partitions = op.Key.Topic, append(t.Partitions, p)
	return t
}

func topicToWrite(op Op) (t kmsg.WriteShareGroupStateRequestTopic) {
	p := kmsg.WriteShareGroupStateRequestTopicPartition{
		Partition: op.Key.Partition, StateEpoch: op.StateEpoch, LeaderEpoch: op.LeaderEpoch,
		StartOffset: op.Start, DeliveryCompleteCount: op.Complete,
	}
	for _, b := range op.Batches {
		p.StateBatches = append(p.StateBatches, kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch{
			FirstOffset: b.First, LastOffset: b.Last, DeliveryState: b.State, DeliveryCount: b.Count,
		})
	}
	t.TopicID, t.Partitions = op.Key.Topic, append(t.Partitions, p)
	return t
}

func topicToDelete(op Op) (t kmsg.DeleteShareGroupStateRequestTopic) {
	p := kmsg.DeleteShareGroupStateRequestTopicPartition{Partition: op.Key.Partition}
	t.TopicID, t.Partitions = op.Key.Topic, append(t.Partitions, p)
	return t
}

func topicToSummarize(op Op) (t kmsg.ReadShareGroupStateSummaryRequestTopic) {
	p := kmsg.ReadShareGroupStateSummaryRequestTopicPartition{Partition: op.Key.Partition}
	t.TopicID, t.Partitions = op.Key.Topic, append(t.Partitions, p)
	return t
}

// Outcomes returns the outcomes in the response to a Request, in the order of its operations.
func Outcomes(resp kmsg.Response) (all []Outcome) {
	add := func(s State, code int16, message *string) {
		all = append(all, Outcome{s, apierror.FromAnswer(code, message)})
	}

	switch r := resp.(type) {
	case *kmsg.InitializeShareGroupStateResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				add(State{}, p.ErrorCode, p.ErrorMessage)
			}
		}
	case *kmsg.ReadShareGroupStateResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				state := State{StateEpoch: p.StateEpoch, Start: p.StartOffset, Complete: -1}
				for _, b := range p.StateBatches {
					batch := Batch{First: b.FirstOffset, Last: b.LastOffset, State: b.DeliveryState, Count: b.DeliveryCount}
					state.Batches = append(state.Batches, batch)
				}
				add(state, p.ErrorCode, p.ErrorMessage)
			}
		}
	case *kmsg.WriteShareGroupStateResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				add(State{}, p.ErrorCode, p.ErrorMessage)
			}
		}
	case *kmsg.DeleteShareGroupStateResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				add(State{}, p.ErrorCode, p.ErrorMessage)
			}
		}
	case *kmsg.ReadShareGroupStateSummaryResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				state := State{
					StateEpoch: p.StateEpoch, LeaderEpoch: p.LeaderEpoch, Start: p.StartOffset, Complete: p.DeliveryCompleteCount,
				}
				add(state, p.ErrorCode, p.ErrorMessage)
			}
		}
	}
	return all
}
