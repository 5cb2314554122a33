// SPDX-License-Identifier: Apache-2.0

// Package record searches, decodes, masks, exports and composes the records of a topic for the console.
// Only a Budget may be shared by several goroutines.
package record

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/fetch"
	"gregor/internal/protocol/batch"
	"gregor/internal/service/console/view"
)

const (
	fetchBytes   = 1 << 20
	fetchTimeout = 15 * time.Second
)

// Range is the offsets of a partition from From up to, but without, To.
type Range struct {
	Partition int32
	From, To  view.Int64
}

// Chunk is the result of a fetch. Its records are valid until the next fetch.
type Chunk struct {
	Records []*kgo.Record
	Next    int64 // the offset to fetch next; the requested one if there is nothing more
	Bytes   int
}

// Fetcher reads at least one batch from an offset on, if there is one.
type Fetcher interface {
	Fetch(ctx context.Context, partition int32, offset int64, maxBytes int) (Chunk, error)
}

// Log reads a topic without a consumer or a group.
type Log struct {
	Client    *kgo.Client
	Topic     string
	Committed bool    // leave out open and aborted transactions
	Budget    *Budget // may be nil

	layout  *kmsg.MetadataResponseTopic
	brokers atomic.Pointer[[]kmsg.MetadataResponseBroker] // read while a connection is opened
	direct  *directFetcher                                // nil: Client fetches
	memory  fetchMemory
}

// Ranges returns the offsets between two times in milliseconds, of which 0 is no bound, and the partitions
// that do not respond. It fails only if none does.
func (l *Log) Ranges(ctx context.Context, partitions []int32, since, until int64) (ranges []Range, unavailable []int32, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	starts, err := l.offsets(ctx, partitions, cmp.Or(since, earliest))
	if err != nil {
		return nil, nil, err
	}
	// Each step asks only the partitions that have responded so far.
	ends, err := l.offsets(ctx, slices.Collect(maps.Keys(starts)), latest)
	if err != nil {
		return nil, nil, err
	}
	limits := ends
	if until > 0 {
		if limits, err = l.offsets(ctx, slices.Collect(maps.Keys(ends)), until); err != nil {
			return nil, nil, err
		}
	}
	for _, p := range partitions {
		if to, ok := limits[p]; ok {
			ranges = append(ranges, Range{p, orEnd(starts[p], ends[p]), orEnd(to, ends[p])})
		} else {
			unavailable = append(unavailable, p)
		}
	}
	return ranges, unavailable, nil
}

// orEnd replaces the offset that says that no record is as late as a time.
func orEnd(offset, end int64) view.Int64 {
	if offset < 0 {
		return view.Int64(end)
	}
	return view.Int64(offset)
}

// offsets returns those that it could get, or an error if there are none.
func (l *Log) offsets(ctx context.Context, partitions []int32, timestamp int64) (map[int32]int64, error) {
	topic := kmsg.ListOffsetsRequestTopic{Topic: l.Topic}
	for _, p := range partitions {
		topic.Partitions = append(topic.Partitions, kmsg.ListOffsetsRequestTopicPartition{
			Partition: p, CurrentLeaderEpoch: -1, Timestamp: timestamp,
		})
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{topic}
	if l.Committed {
		req.IsolationLevel = 1
	}
	found := map[int32]int64{}
	cause := fetch.ErrIncomplete
	for _, shard := range l.Client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			cause = shard.Err
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					found[p.Partition] = p.Offset
				} else {
					cause = kerr.ErrorForCode(p.ErrorCode)
				}
			}
		}
	}
	if len(found) == 0 {
		return nil, cause
	}
	return found, nil
}

// Fetch follows changes of the leader, and skips what retention has removed meanwhile.
func (l *Log) Fetch(ctx context.Context, partition int32, offset int64, maxBytes int) (Chunk, error) {
	limited, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	wanted := maxBytes
	if l.direct != nil {
		maxBytes = min(maxBytes, directFetchBytes)
	}
	got, err := l.request(limited, partition, offset, int32(maxBytes))
	for kerr.IsRetriable(err) && pause(limited, 100*time.Millisecond) == nil {
		l.layout = nil
		got, err = l.request(limited, partition, offset, int32(maxBytes))
	}
	if errors.Is(err, kerr.OffsetOutOfRange) {
		starts, err := l.offsets(limited, []int32{partition}, -2)
		return Chunk{Next: max(offset, starts[partition])}, err
	}
	if err != nil {
		return Chunk{}, err
	}
	if err := l.Budget.Spend(ctx, len(got.RecordBatches)); err != nil {
		return Chunk{}, err
	}
	l.memory.reset()
	options := kgo.ProcessFetchPartitionOpts{Topic: l.Topic, Partition: partition, Offset: offset, Pools: []kgo.Pool{&l.memory}}
	if l.Committed {
		options.IsolationLevel = kgo.ReadCommitted()
	}
	read, next := kgo.ProcessFetchPartition(options, got, &l.memory, nil)
	if next <= offset && len(got.RecordBatches) > 0 {
		return Chunk{}, fmt.Errorf("offset %d of partition %d cannot be read: %w", offset, partition, cmp.Or(read.Err, io.ErrUnexpectedEOF))
	}
	// Within a budget there is time to wait, and the second core is left to the broker.
	if l.direct != nil && !l.Budget.limits() && wanted > len(got.RecordBatches)+maxBytes {
		l.direct.readAhead(ctx, next)
	}
	return Chunk{read.Records, next, len(got.RecordBatches)}, l.Budget.Spend(ctx, len(l.memory.inflated)-len(got.RecordBatches))
}

func (l *Log) leader(ctx context.Context, partition int32) (int, error) {
	if l.layout == nil {
		resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &l.Topic}}}).RequestWith(ctx, l.Client)
		if err != nil || len(resp.Topics) != 1 {
			return 0, cmp.Or[error](err, kerr.UnknownTopicOrPartition)
		}
		l.layout = &resp.Topics[0]
		l.brokers.Store(&resp.Brokers)
	}
	for _, p := range l.layout.Partitions {
		if p.Partition == partition && p.Leader >= 0 {
			return int(p.Leader), nil
		}
	}
	return 0, cmp.Or[error](kerr.ErrorForCode(l.layout.ErrorCode), kerr.LeaderNotAvailable)
}

func (l *Log) request(ctx context.Context, partition int32, offset int64, maxBytes int32) (*kmsg.FetchResponseTopicPartition, error) {
	leader, err := l.leader(ctx, partition)
	if err != nil {
		return nil, err
	}
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, maxBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: l.Topic, TopicID: l.layout.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	if l.Committed {
		req.IsolationLevel = 1
	}
	resp, err := l.send(ctx, leader, req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", kerr.NetworkException, err) // another broker may lead by now
	}
	for _, t := range resp.Topics {
		for _, got := range t.Partitions {
			if resp.ThrottleMillis == 0 || len(got.RecordBatches) > 0 {
				return &got, kerr.ErrorForCode(got.ErrorCode)
			}
		}
	}
	return nil, cmp.Or[error](kerr.ErrorForCode(resp.ErrorCode), kerr.ThrottlingQuotaExceeded) // a quota empties the response
}

// fetchMemory holds the records of one fetch after another.
type fetchMemory struct {
	records  []kgo.Record
	inflated []byte
}

func (m *fetchMemory) reset() {
	clear(m.records)
	m.records, m.inflated = m.records[:0], m.inflated[:0]
	if cap(m.inflated) > 4*windowBytes {
		*m = fetchMemory{}
	}
}

func (m *fetchMemory) GetRecords(n int) []kgo.Record {
	used := len(m.records)
	m.records = slices.Grow(m.records, n)[:used+n]
	return slices.Clip(m.records[used:])
}

func (*fetchMemory) PutRecords([]kgo.Record) {}

// Decompress bounds the memory of one fetch. The batches that it refuses are fetched again.
func (m *fetchMemory) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	used := len(m.inflated)
	if used > 2*windowBytes {
		return nil, batch.ErrTooLarge
	}
	out, err := batch.Decompress(batch.Codec(codec), m.inflated, src, batch.DefaultMaxInflated)
	if err != nil {
		return nil, err
	}
	m.inflated = out
	return out[used:], nil
}

// Get returns the record at an offset, or nil if there is none.
func Get(ctx context.Context, log Fetcher, partition int32, offset int64) (*kgo.Record, error) {
	chunk, err := log.Fetch(ctx, partition, offset, 1)
	if err != nil || len(chunk.Records) == 0 || chunk.Records[0].Offset != offset {
		return nil, err
	}
	return chunk.Records[0], nil
}

// The timestamps of ListOffsets that stand for the ends of a log.
const latest, earliest = -1, -2
