// SPDX-License-Identifier: Apache-2.0

package share

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/apierror"
)

// Serve passes the operations of one of the five requests to do, which returns the outcome of each,
// and returns the response. Its partitions are in the order of the request.
func Serve(req kmsg.Request, do func([]Op) []Outcome) kmsg.Response {
	var ops []Op
	respond(req, func(op Op) Outcome {
		ops = append(ops, op)
		return Outcome{}
	})
	outcomes := do(ops)
	return respond(req, func(Op) (next Outcome) {
		next, outcomes = outcomes[0], outcomes[1:]
		return next
	})
}

func respond(req kmsg.Request, do func(Op) Outcome) kmsg.Response {
	switch q := req.(type) {
	case *kmsg.InitializeShareGroupStateRequest:
		return respondToInitialize(q, do)
	case *kmsg.ReadShareGroupStateRequest:
		return respondToRead(q, do)
	case *kmsg.WriteShareGroupStateRequest:
		return respondToWrite(q, do)
	case *kmsg.DeleteShareGroupStateRequest:
		return respondToDelete(q, do)
	case *kmsg.ReadShareGroupStateSummaryRequest:
		return respondToSummarize(q, do)
	}
	panic("broken invariant: not a request to the share coordinator")
}

func respondToInitialize(req *kmsg.InitializeShareGroupStateRequest, do func(Op) Outcome) kmsg.Response {
	resp := &kmsg.InitializeShareGroupStateResponse{Version: req.Version}
	for _, t := range req.Topics {
		rt := kmsg.InitializeShareGroupStateResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			o := do(Op{Initialize, Key{req.GroupID, t.TopicID, p.Partition}, State{StateEpoch: p.StateEpoch, Start: p.StartOffset}})
			rp := kmsg.NewInitializeShareGroupStateResponseTopicPartition()
			rp.Partition = p.Partition
			rp.ErrorCode, rp.ErrorMessage = o.answer()
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

func respondToRead(req *kmsg.ReadShareGroupStateRequest, do func(Op) Outcome) kmsg.Response {
	resp := &kmsg.ReadShareGroupStateResponse{Version: req.Version}
	for _, t := range req.Topics {
		rt := kmsg.ReadShareGroupStateResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			o := do(Op{Read, Key{req.GroupID, t.TopicID, p.Partition}, State{LeaderEpoch: p.LeaderEpoch}})
			rp := kmsg.NewReadShareGroupStateResponseTopicPartition()
			rp.Partition = p.Partition
			rp.ErrorCode, rp.ErrorMessage = o.answer()
			rp.StateEpoch, rp.StartOffset = o.StateEpoch, o.Start
			for _, b := range o.Batches {
				rp.StateBatches = append(rp.StateBatches, kmsg.ReadShareGroupStateResponseTopicPartitionStateBatch{
					FirstOffset: b.First, LastOffset: b.Last, DeliveryState: b.State, DeliveryCount: b.Count,
				})
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

func respondToWrite(req *kmsg.WriteShareGroupStateRequest, do func(Op) Outcome) kmsg.Response {
	resp := &kmsg.WriteShareGroupStateResponse{Version: req.Version}
	for _, t := range req.Topics {
		rt := kmsg.WriteShareGroupStateResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			state := State{StateEpoch: p.StateEpoch, LeaderEpoch: p.LeaderEpoch, Start: p.StartOffset, Complete: p.DeliveryCompleteCount}
			for _, b := range p.StateBatches {
				batch := Batch{First: b.FirstOffset, Last: b.LastOffset, State: b.DeliveryState, Count: b.DeliveryCount}
				state.Batches = append(state.Batches, batch)
			}
			o := do(Op{Write, Key{req.GroupID, t.TopicID, p.Partition}, state})
			rp := kmsg.NewWriteShareGroupStateResponseTopicPartition()
			rp.Partition = p.Partition
			rp.ErrorCode, rp.ErrorMessage = o.answer()
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

func respondToDelete(req *kmsg.DeleteShareGroupStateRequest, do func(Op) Outcome) kmsg.Response {
	resp := &kmsg.DeleteShareGroupStateResponse{Version: req.Version}
	for _, t := range req.Topics {
		rt := kmsg.DeleteShareGroupStateResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			o := do(Op{Delete, Key{req.GroupID, t.TopicID, p.Partition}, State{}})
			rp := kmsg.NewDeleteShareGroupStateResponseTopicPartition()
			rp.Partition = p.Partition
			rp.ErrorCode, rp.ErrorMessage = o.answer()
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

func respondToSummarize(req *kmsg.ReadShareGroupStateSummaryRequest, do func(Op) Outcome) kmsg.Response {
	resp := &kmsg.ReadShareGroupStateSummaryResponse{Version: req.Version}
	for _, t := range req.Topics {
		rt := kmsg.ReadShareGroupStateSummaryResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			o := do(Op{Summarize, Key{req.GroupID, t.TopicID, p.Partition}, State{}})
			rp := kmsg.NewReadShareGroupStateSummaryResponseTopicPartition()
			rp.Partition = p.Partition
			rp.ErrorCode, rp.ErrorMessage = o.answer()
			if o.Err == nil {
				rp.StateEpoch, rp.LeaderEpoch, rp.StartOffset, rp.DeliveryCompleteCount = o.StateEpoch, o.LeaderEpoch, o.Start, o.Complete
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

// answer returns the error for a response. In these responses every error has a message.
func (o Outcome) answer() (int16, *string) {
	code, message := apierror.Answer(o.Err)
	if code != 0 && message == nil {
		message = kmsg.StringPtr(strings.TrimSuffix(apierror.Kind(o.Err).Description, ".") + ".")
	}
	return code, message
}
