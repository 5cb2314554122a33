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
//   - Differs from Kafka: if the offset is not above the log end, the request first waits, up to
//     its timeout, for the high watermark. In a durable topic, a record acknowledged with acks=1 is
//     below the high watermark only after the next flush, and its producer may delete it at once.
//   - POLICY_VIOLATION: the topic is only compacted. INVALID_TOPIC_EXCEPTION: it is internal.
//
// Versions:
//
//	0: KIP-107
//	1: throttling after the answer (KIP-219)
//	2: flexible

// Records serves DeleteRecords.
type Records struct{ Partitions Finder }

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
			low, err := r.one(ctx, t.Topic, p.Partition, offset)
			if err != nil {
				low = -1
			}
			rp.LowWatermark, rp.ErrorCode = low, apierror.Code(err)
			resp.Topics[i].Partitions = append(resp.Topics[i].Partitions, rp)
		}
	}
	return resp, nil
}

func (r *Records) one(ctx context.Context, topic string, index int32, offset int64) (low int64, err error) {
	p, err := r.Partitions.Find(topic, index)
	if err != nil {
		return -1, err
	}
	if internaltopic.Is(topic) {
		return -1, kerr.InvalidTopicException
	}
	upTo, end := offset, p.LogEnd()
	if offset == replica.HighWatermarkOffset {
		upTo = end
	}
	if epoch, leads := p.LeaderEpoch(); leads && upTo <= end && upTo > p.HighWatermark() {
		_ = p.Wait(ctx, upTo, epoch) // DeleteRecords returns the error
		if ctx.Err() != nil {
			return -1, kerr.RequestTimedOut
		}
	}
	return p.DeleteRecords(offset)
}
