// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/replica"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/internaltopic"
)

// DeleteRecords: 0-2
//
// Behaviours:
//   - Increases the log start offset to the given one, or to the high watermark for -1, and returns
//     the low watermark. OFFSET_OUT_OF_RANGE: the offset is negative or above the high watermark.
//   - The response waits until the replicas on all live brokers have the new start. Otherwise it is
//     REQUEST_TIMED_OUT, with the lowest start; the leader has deleted the records all the same.
//   - Differs from Kafka: it also waits for a replica that is down but can be elected, which would serve them again.
//   - Differs from Kafka: if the offset is not above the log end, the request first waits, up to
//     its timeout, for the high watermark. In a durable topic, a record acknowledged with acks=1 is
//     below the high watermark only after the next flush, and its producer may delete it at once.
//   - Differs from Kafka: it waits up to 20 s while a backup point uploads the partition.
//   - POLICY_VIOLATION: the topic is only compacted, or is protected. INVALID_TOPIC_EXCEPTION: it is internal.
//
// Versions:
//
//	0: KIP-107
//	1: throttling after the answer (KIP-219)
//	2: flexible

// Records serves DeleteRecords.
type Records struct {
	Partitions Finder
	// BeginDeletion waits while a backup point needs the records of a partition. It may be nil.
	BeginDeletion func(ctx context.Context, topic [16]byte, index int32) (done func(), err error)
}

// Routes returns the routes of these requests.
func (r *Records) Routes() []Route { return []Route{On(kmsg.DeleteRecords, 0, 2, r.delete)} }

func (r *Records) delete(ctx context.Context, _ *Call, req *kmsg.DeleteRecordsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrDeleteRecordsResponse()
	ctx, cancel := context.WithTimeout(ctx, time.Duration(max(0, req.TimeoutMillis))*time.Millisecond)
	defer cancel()

	// As in Kafka, the last offset counts if a partition is repeated.
	offsets := map[topicPartition]int64{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			offsets[topicPartition{t.Topic, p.Partition}] = p.Offset
		}
	}

	at := map[string]int{} // index in resp.Topics
	var pending []deletion
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			key := topicPartition{t.Topic, p.Partition}
			offset, first := offsets[key]
			if !first {
				continue
			}
			delete(offsets, key)

			i, known := at[t.Topic]
			if !known {
				i = len(resp.Topics)
				at[t.Topic] = i
				rt := kmsg.NewDeleteRecordsResponseTopic()
				rt.Topic = t.Topic
				resp.Topics = append(resp.Topics, rt)
			}

			rp := kmsg.NewDeleteRecordsResponseTopicPartition()
			rp.Partition = p.Partition
			partition, err := r.one(ctx, t.Topic, p.Partition, offset)
			rp.LowWatermark, rp.ErrorCode = -1, apierror.Code(err)
			if err == nil {
				if offset == replica.HighWatermarkOffset {
					offset = partition.LogStart()
				}
				pending = append(pending, deletion{partition: partition, offset: offset, topic: i, index: len(resp.Topics[i].Partitions)})
			}
			resp.Topics[i].Partitions = append(resp.Topics[i].Partitions, rp)
		}
	}

	// All starts are raised before the first wait, so that followers take them with one fetch.
	for _, d := range pending {
		low, err := d.partition.AwaitLowWatermark(ctx, d.offset)
		rp := &resp.Topics[d.topic].Partitions[d.index]
		rp.LowWatermark, rp.ErrorCode = low, apierror.Code(err)
	}
	return resp, nil
}

// deletion is a partition whose followers are yet to take the start offset.
type deletion struct {
	partition    *replica.Partition
	offset       int64
	topic, index int // in the response
}

// one raises the leader's log start offset of a partition.
func (r *Records) one(ctx context.Context, topic string, index int32, offset int64) (*replica.Partition, error) {
	p, err := r.Partitions.Find(topic, index)
	if err != nil {
		return nil, err
	}
	if internaltopic.Is(topic) {
		return nil, kerr.InvalidTopicException
	}
	upTo, end := offset, p.LogEnd()
	if offset == replica.HighWatermarkOffset {
		upTo = end
	}
	if epoch, leads := p.LeaderEpoch(); leads && upTo <= end && upTo > p.HighWatermark() {
		_ = p.Wait(ctx, upTo, epoch) // DeleteRecords returns the error
		if ctx.Err() != nil {
			return nil, kerr.RequestTimedOut
		}
	}
	if r.BeginDeletion != nil {
		done, err := r.BeginDeletion(ctx, p.ID(), index)
		if err != nil {
			return nil, err
		}
		defer done()
	}
	_, err = p.DeleteRecordsWithin(ctx, offset)
	return p, err
}
