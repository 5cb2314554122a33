// SPDX-License-Identifier: Apache-2.0

package load

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/wait"
	"gregor/internal/testing/sim/history"
)

// await waits until the group of a stage has committed the end of its input.
func (w *Txns) await(s history.Stage) {
	for w.waiting.Err() == nil {
		records, err := w.readTopic(s.From, true)
		behind := 0
		if err == nil {
			at := map[int32]int64{}
			w.offsets(s, func(p history.Partition, offset int64) { at[p.Index] = offset })
			for p, rs := range records {
				if n := len(rs); n > 0 && rs[n-1].Offset >= at[p] {
					behind++
				}
			}
			if behind == 0 && len(at) > 0 {
				return
			}
		}
		_ = wait.Sleep(w.waiting, time.Second)
	}
	w.fail("group %s has not processed all of %s %v after the last fault", s.Group, s.From, serveTimeout)
}

// offsets calls fn with the committed offsets of a stage's group.
func (w *Txns) offsets(s history.Stage, fn func(p history.Partition, at int64)) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	fetched, err := w.admin.FetchOffsets(ctx, s.Group)
	if err != nil {
		return
	}
	fetched.Each(func(o kadm.OffsetResponse) {
		if o.Err == nil && o.Topic == s.From {
			fn(history.Partition{Topic: o.Topic, Index: o.Partition}, o.At)
		}
	})
}

// awaitTxnsEnded waits until no transaction is open.
func (w *Txns) awaitTxnsEnded() {
	var open []history.Anomaly
	for end := time.Now().Add(w.c.Timeout + serveTimeout); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		var err error
		if open, err = w.open(); err == nil && len(open) == 0 {
			return
		}
		if err != nil {
			open = append(open, history.Anomaly{Kind: history.Hanging, Text: err.Error()})
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hangs = open
}

// open returns the transactions that have not ended, and the partitions whose last stable
// offset is below the end.
func (w *Txns) open() ([]history.Anomaly, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	var open []history.Anomaly
	stable, err := w.admin.ListCommittedOffsets(ctx, "in", "mid", "out", "__consumer_offsets")
	ends, err2 := w.admin.ListEndOffsets(ctx, "in", "mid", "out", "__consumer_offsets")
	if err := errors.Join(err, err2, stable.Error(), ends.Error()); err != nil {
		return nil, err
	}
	ends.Each(func(o kadm.ListedOffset) {
		if s, ok := stable.Lookup(o.Topic, o.Partition); ok && s.Offset < o.Offset {
			open = append(open, history.Anomaly{Kind: history.Hanging, Partition: history.Partition{Topic: o.Topic, Index: o.Partition},
				Text: fmt.Sprintf("committed up to %d of %d", s.Offset, o.Offset)})
		}
	})
	txns, err := w.admin.DescribeTransactions(ctx)
	if err != nil {
		return nil, err
	}
	for _, x := range txns {
		switch x.State {
		case "Ongoing", "PrepareCommit", "PrepareAbort":
			open = append(open, history.Anomaly{Kind: history.Hanging, Text: fmt.Sprintf("%+v", x)})
		}
	}
	return open, nil
}

// readTopic reads a topic from its first record to its last.
func (w *Txns) readTopic(topic string, committed bool) (map[int32][]history.Record, error) {
	ctx, cancel := context.WithTimeout(context.Background(), serveTimeout)
	defer cancel()
	list, isolation := w.admin.ListEndOffsets, kgo.ReadUncommitted()
	if committed {
		list, isolation = w.admin.ListCommittedOffsets, kgo.ReadCommitted()
	}
	var ends kadm.ListedOffsets
	for {
		ask, cancel := context.WithTimeout(ctx, 10*time.Second)
		var err error
		if ends, err = list(ask, topic); err == nil {
			err = ends.Error()
		}
		cancel()
		if err == nil {
			break
		}
		if ctx.Err() != nil {
			return nil, err
		}
		_ = wait.Sleep(ctx, 100*time.Millisecond)
	}
	missing, from := map[int32]int64{}, map[int32]kgo.Offset{}
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			missing[o.Partition] = o.Offset
			from[o.Partition] = kgo.NewOffset().At(0)
		}
	})
	out := map[int32][]history.Record{}
	if len(from) == 0 {
		return out, nil
	}
	// With the transaction markers, the last offset of a partition is returned too.
	client := w.client(ctx,
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(isolation),
		kgo.KeepControlRecords(),
	)
	defer client.Close()
	for len(missing) > 0 {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return out, fmt.Errorf("missing before offset, by partition: %v", missing)
		}
		fetches.EachPartition(func(t kgo.FetchTopicPartition) {
			for _, r := range t.Records {
				if !r.Attrs.IsControl() {
					out[t.Partition] = append(out[t.Partition], history.Record{
						Offset: r.Offset,
						Value:  string(r.Value),
						Epoch:  r.LeaderEpoch,
					})
				}
				if r.Offset+1 >= missing[t.Partition] {
					delete(missing, t.Partition)
				}
			}
		})
	}
	return out, nil
}
