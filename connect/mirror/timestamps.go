// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/fetch"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/legacy"
)

// franz-go counts a record's time in nanoseconds, which overflow after the year 2262. Producers that write microseconds
// or nanoseconds by mistake get there, and a copy with the wrapped time could expire at once. This file reads such
// timestamps again from their batches.

// mayHaveWrapped relies on an overflow leaving a fraction of a millisecond. The largest and smallest numbers give -1 and 0.
func mayHaveWrapped(t time.Time) bool {
	return t.Nanosecond()%int(time.Millisecond) != 0 || (t.Unix() <= 0 && !t.IsZero())
}

// restoreTimestamps corrects the records of one partition. It sends no request unless one may be wrong.
func (t *sourceTask) restoreTimestamps(ctx context.Context, records []*kgo.Record) (err error) {
	var exact map[int64]int64
	for _, r := range records {
		if !mayHaveWrapped(r.Timestamp) {
			continue
		}
		if _, isKnown := exact[r.Offset]; !isKnown {
			if exact, err = t.fetchTimestamps(ctx, r); err != nil {
				return err
			}
		}

		millis, isKnown := exact[r.Offset]
		if !isKnown {
			return fmt.Errorf("offset %d was removed while it was read", r.Offset)
		}
		r.Timestamp = time.UnixMilli(millis)
	}
	return nil
}

// fetchTimestamps returns those of a record and of some that follow it, by offset.
func (t *sourceTask) fetchTimestamps(ctx context.Context, from *kgo.Record) (map[int64]int64, error) {
	ctx, end := beginRound(ctx, t.config)
	defer end()
	reader := fetch.Reader{Client: t.source.client, Topic: from.Topic}
	resp, err := reader.Fetch(ctx, fetch.Request{Partition: from.Partition, Offset: from.Offset, MaxBytes: 256 << 10})
	if err != nil {
		return nil, err
	}
	return timestampsOf(resp.RecordBatches)
}

// maxTimestamps bounds the memory for batches that compress well. It is checked between batches.
const maxTimestamps = 100_000

func timestampsOf(batches []byte) (map[int64]int64, error) {
	timestamps := map[int64]int64{}
	for len(timestamps) < maxTimestamps {
		next := batch.Next
		if legacy.Begins(batches) {
			next = legacy.Next
		}
		v, rest, err := next(batches)
		if errors.Is(err, batch.ErrIncomplete) {
			return timestamps, nil
		}
		if err != nil {
			return nil, err
		}

		err = v.Each(nil, func(r batch.Record) error {
			timestamps[v.BaseOffset()+int64(r.OffsetDelta)] = v.Timestamp(r)
			return nil
		})
		if err != nil {
			return nil, err
		}
		batches = rest
	}
	return timestamps, nil
}
