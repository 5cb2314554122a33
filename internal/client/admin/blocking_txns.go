// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// BlockingTxn is the first open transaction of a partition. Consumers with
// isolation.level=read_committed cannot read beyond it.
type BlockingTxn struct {
	Topic        string `json:"topic"`
	Partition    int32  `json:"partition"`
	StableOffset int64  `json:"stable_offset"`
	Behind       int64  `json:"behind"` // offsets between the last stable offset and the log end
	ID           string `json:"transactional_id"`
	Producer     int64  `json:"producer_id"`
	Epoch        int16  `json:"producer_epoch"`
	coordinator  int32
	Since        time.Time `json:"since"`
	State        string    `json:"state"` // "hanging": no coordinator knows it, or the user may not describe its id
}

// Name is the transactional id, or else the producer id.
func (h BlockingTxn) Name() string {
	if h.ID != "" {
		return h.ID
	}
	return fmt.Sprintf("producer %d", h.Producer)
}

// BlockingTxns returns the blocking transactions of partitions.
func BlockingTxns(ctx context.Context, a *kadm.Client, set kadm.TopicsSet) ([]BlockingTxn, error) {
	producers, err := a.DescribeProducers(ctx, set)
	if err != nil {
		return nil, err
	}
	ends, err := a.ListEndOffsets(ctx, set.Topics()...)
	if err != nil {
		return nil, err
	}
	list, ids := []BlockingTxn{}, map[int64]bool{}
	for _, t := range producers.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			if p.Err != nil {
				return nil, fmt.Errorf("%s/%d: %w", t.Topic, p.Partition, p.Err)
			}
			h := BlockingTxn{Topic: t.Topic, Partition: p.Partition, StableOffset: -1}
			for _, x := range p.ActiveProducers {
				if x.CurrentTxnStartOffset >= 0 && (h.StableOffset < 0 || x.CurrentTxnStartOffset < h.StableOffset) {
					h.StableOffset, h.Producer, h.Epoch, h.coordinator = x.CurrentTxnStartOffset, x.ProducerID, x.ProducerEpoch, x.CoordinatorEpoch
					h.Since = time.UnixMilli(x.LastTimestamp)
				}
			}
			if h.StableOffset < 0 {
				continue
			}
			if end, ok := ends.Lookup(t.Topic, p.Partition); ok && end.Err == nil {
				h.Behind = end.Offset - h.StableOffset
			}
			ids[h.Producer] = true
			list = append(list, h)
		}
	}
	if err := addTransactionalIDs(ctx, a, list, ids); err != nil {
		return nil, err
	}
	return withoutEnded(ctx, a, list)
}

// withoutEnded removes the transactions that no coordinator knows because they have ended in the meantime.
func withoutEnded(ctx context.Context, a *kadm.Client, list []BlockingTxn) ([]BlockingTxn, error) {
	var unknown kadm.TopicsSet
	for _, h := range list {
		if h.ID == "" {
			unknown.Add(h.Topic, h.Partition)
		}
	}
	if len(unknown) == 0 {
		return list, nil
	}
	producers, err := a.DescribeProducers(ctx, unknown)
	if err != nil {
		return nil, err
	}
	open := list[:0]
	for _, h := range list {
		p := producers[h.Topic].Partitions[h.Partition]
		if p.Err != nil {
			return nil, fmt.Errorf("%s/%d: %w", h.Topic, h.Partition, p.Err)
		}
		if x, ok := p.ActiveProducers[h.Producer]; h.ID != "" || ok && x.CurrentTxnStartOffset == h.StableOffset {
			open = append(open, h)
		}
	}
	return open, nil
}

// addTransactionalIDs completes list with what the coordinators know of the transactions.
func addTransactionalIDs(ctx context.Context, a *kadm.Client, list []BlockingTxn, ids map[int64]bool) error {
	if len(list) == 0 {
		return nil
	}
	listed, err := a.ListTransactions(ctx, slices.Sorted(maps.Keys(ids)), nil)
	if err != nil {
		return err
	}
	names := map[int64]string{}
	for id, x := range listed {
		names[x.ProducerID] = id
	}
	described := kadm.DescribedTransactions{}
	if len(names) > 0 {
		if described, err = a.DescribeTransactions(ctx, slices.Sorted(maps.Values(names))...); err != nil {
			return err
		}
	}
	for i := range list {
		h := &list[i]
		h.State = "hanging"
		id, known := names[h.Producer]
		d, ok := described[id]
		if known && (!ok || d.Err != nil) {
			return fmt.Errorf("%s: %w", id, cmp.Or(d.Err, errors.New("the coordinator does not describe it")))
		}
		if d.Topics.Lookup(h.Topic, h.Partition) {
			h.ID, h.State, h.Since = d.TxnID, d.State, time.UnixMilli(d.StartTimestamp)
		}
	}
	slices.SortFunc(list, func(a, b BlockingTxn) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return nil
}

// AbortHanging aborts a transaction that no coordinator knows, in its partition.
func (h BlockingTxn) AbortHanging(ctx context.Context, a *kadm.Client) error {
	m := kadm.TxnMarkers{ProducerID: h.Producer, ProducerEpoch: h.Epoch, CoordinatorEpoch: max(h.coordinator, 0), Topics: kadm.TopicsSet{}}
	m.Topics.Add(h.Topic, h.Partition)
	resps, err := a.WriteTxnMarkers(ctx, m)
	for _, r := range resps {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				err = errors.Join(err, p.Err)
			}
		}
	}
	return err
}
