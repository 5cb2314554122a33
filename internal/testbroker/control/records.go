// SPDX-License-Identifier: Apache-2.0

package control

import (
	"context"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testbroker"
)

type createTopic struct {
	Topic      string   `json:"topic" required:""`
	Partitions *int32   `json:"partitions"`
	Settings   settings `json:"settings"`
}

func (a *createTopic) run(ctx context.Context, c call) (result, error) {
	partitions, err := within("partitions", a.Partitions, 1, 1, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	if err := c.CreateTopic(ctx, c.ReplicatedTopic(a.Topic, partitions, a.Settings)); err != nil {
		return nil, err
	}
	return none{}, c.AwaitTopic(ctx, a.Topic)
}

type deleteTopic struct {
	Topic string `json:"topic" required:""`
}

func (a *deleteTopic) run(ctx context.Context, c call) (result, error) {
	return none{}, c.DeleteTopic(ctx, a.Topic)
}

type produce struct {
	Topic   string      `json:"topic" required:""`
	Records []newRecord `json:"records" required:""`
}

type newRecord struct {
	Key         []byte         `json:"key"`
	Value       []byte         `json:"value"`
	Headers     []recordHeader `json:"headers"`
	TimestampMs *int64         `json:"timestamp_ms"`
	Partition   *int32         `json:"partition"`
}

func (r *newRecord) UnmarshalJSON(data []byte) error { return decodeObject(data, r) }

type recordHeader struct {
	Key   string `json:"key"`
	Value []byte `json:"value"`
}

func (h *recordHeader) UnmarshalJSON(data []byte) error { return decodeObject(data, h) }

// latestTimestampMs is in the year 2262. A later time is most likely in microseconds or nanoseconds by mistake.
const latestTimestampMs = math.MaxInt64 / int64(time.Millisecond)

func (r newRecord) toClient(now time.Time) (*kgo.Record, error) {
	partition, err := within("partition", r.Partition, testbroker.ByKey, 0, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	timestamp, err := within("timestamp_ms", r.TimestampMs, now.UnixMilli(), 0, latestTimestampMs)
	if err != nil {
		return nil, err
	}

	record := &kgo.Record{Key: r.Key, Value: r.Value, Partition: partition, Timestamp: time.UnixMilli(timestamp)}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, kgo.RecordHeader(h))
	}
	return record, nil
}

type produceResult struct {
	none
	Records []position `json:"records"`
}

type position struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

func (a *produce) run(ctx context.Context, c call) (_ result, err error) {
	records, now := make([]*kgo.Record, len(a.Records)), time.Now()
	for i, r := range a.Records {
		if records[i], err = r.toClient(now); err != nil {
			return nil, err
		}
	}
	records = append(records, c.request.packed...)
	if err := c.Produce(ctx, a.Topic, records); err != nil {
		return nil, err
	}
	if c.request.packedBytes != nil {
		return packPositions(records), nil
	}

	positions := make([]position, len(records))
	for i, r := range records {
		positions[i] = position{r.Partition, r.Offset}
	}
	return produceResult{Records: positions}, nil
}

type recordsResult struct {
	none
	Records []storedRecord `json:"records"`
}

type storedRecord struct {
	position
	TimestampMs int64          `json:"timestamp_ms"`
	Key         []byte         `json:"key"`
	Value       []byte         `json:"value"`
	Headers     []recordHeader `json:"headers"`
}

func (c call) resultOfRecords(records []*kgo.Record, err error) (result, error) {
	if c.request.packedBytes != nil {
		return packRecords(records), err
	}
	stored := make([]storedRecord, len(records))
	for i, r := range records {
		headers := make([]recordHeader, len(r.Headers))
		for k, h := range r.Headers {
			headers[k] = recordHeader(h)
		}
		stored[i] = storedRecord{
			position: position{r.Partition, r.Offset}, TimestampMs: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value, Headers: headers,
		}
	}
	return recordsResult{Records: stored}, err
}

type readRecords struct {
	Topic string `json:"topic" required:""`
}

func (a *readRecords) run(ctx context.Context, c call) (result, error) {
	return c.resultOfRecords(c.Records(ctx, a.Topic))
}

type waitForRecords struct {
	Topic string `json:"topic" required:""`
	Count *int   `json:"count"`
}

func (a *waitForRecords) run(ctx context.Context, c call) (result, error) {
	count, err := within("count", a.Count, 1, 0, math.MaxInt)
	if err != nil {
		return nil, err
	}
	return c.resultOfRecords(c.WaitForRecords(ctx, a.Topic, count))
}
