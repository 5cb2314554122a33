// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/fetch"
)

// Scan passes the committed records from next up to the topic's present end to visit, one partition at a time,
// and advances next. It waits for open transactions. It fetches by itself because a consumer cannot tell
// that it has reached an end whose last records were aborted or compacted away.
func Scan(ctx context.Context, cl *kgo.Client, topic string, next map[int32]int64, visit func([]*kgo.Record) error) error {
	return scan(ctx, cl, topic, kadm.NewClient(cl).ListEndOffsets, next, visit)
}

// ScanStable is Scan up to the first open transaction of each partition.
func ScanStable(ctx context.Context, cl *kgo.Client, topic string, next map[int32]int64, visit func([]*kgo.Record) error) error {
	return scan(ctx, cl, topic, kadm.NewClient(cl).ListCommittedOffsets, next, visit)
}

type listOffsets func(context.Context, ...string) (kadm.ListedOffsets, error)

func scan(
	ctx context.Context, cl *kgo.Client, topic string, listEnds listOffsets, next map[int32]int64, visit func([]*kgo.Record) error,
) error {
	starts, err := listSettled(ctx, kadm.NewClient(cl).ListStartOffsets, topic)
	if err != nil {
		return err
	}
	ends, err := listSettled(ctx, listEnds, topic)
	if err != nil {
		return err
	}
	reader := &fetch.Reader{Client: cl, Topic: topic}
	for p := range int32(len(ends)) {
		end := ends[p].Offset
		if next[p] > end {
			return kerr.OffsetOutOfRange
		}
		next[p] = max(next[p], starts[p].Offset)
		for next[p] < end {
			records, after, err := readCommitted(ctx, reader, p, next[p])
			if err != nil {
				return err
			}
			records = slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Offset >= end })
			if len(records) > 0 {
				if err := visit(records); err != nil {
					return err
				}
			}
			next[p] = min(after, end)
		}
	}
	return nil
}

func listSettled(ctx context.Context, list listOffsets, topic string) (map[int32]kadm.ListedOffset, error) {
	var listed kadm.ListedOffsets
	err := Settle(ctx, func() (err error) {
		listed, err = list(ctx, topic)
		if err != nil {
			return err
		}
		return listed.Error()
	})
	return listed[topic], err
}

// readCommitted returns the records of one fetch, and the offset to fetch next.
func readCommitted(ctx context.Context, reader *fetch.Reader, partition int32, offset int64) ([]*kgo.Record, int64, error) {
	req := fetch.Request{Partition: partition, Offset: offset, MaxBytes: 1 << 20, Committed: true, MaxWait: 200 * time.Millisecond}
	var resp fetch.Response
	err := Settle(ctx, func() (err error) {
		resp, err = reader.Fetch(ctx, req)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	if len(resp.RecordBatches) == 0 {
		// Compaction has left nothing up to the last stable offset.
		return nil, max(offset, resp.End()), nil
	}
	return resp.Records(nil)
}
