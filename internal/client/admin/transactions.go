// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// Producer is the state of a producer in one partition. It has an open transaction there if
// CurrentTxnStartOffset is not negative.
type Producer = kadm.DescribedProducer

// Leaders as the broker of DescribeProducers stands for the leader of each partition.
const Leaders int32 = -1

// DescribeProducers asks one broker, or Leaders, for the producers of partitions. They are in the order of the responses.
func DescribeProducers(ctx context.Context, cl *kgo.Client, broker int32, set kadm.TopicsSet) ([]Producer, error) {
	req := kmsg.NewPtrDescribeProducersRequest()
	for _, t := range set.Sorted() {
		req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	if broker != Leaders {
		resp, err := cl.Broker(int(broker)).RetriableRequest(ctx, req)
		if err != nil {
			return nil, err
		}
		return appendProducers(nil, resp.(*kmsg.DescribeProducersResponse))
	}
	var producers []Producer
	for _, shard := range cl.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return nil, shard.Err
		}
		var err error
		producers, err = appendProducers(producers, shard.Resp.(*kmsg.DescribeProducersResponse))
		if err != nil {
			return nil, err
		}
	}
	return producers, nil
}

func appendProducers(producers []Producer, resp *kmsg.DescribeProducersResponse) ([]Producer, error) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := client.CodeError(p.ErrorCode, p.ErrorMessage); err != nil {
				return nil, err
			}
			for _, x := range p.ActiveProducers {
				producers = append(producers, Producer{
					Topic: t.Topic, Partition: p.Partition, ProducerID: x.ProducerID, ProducerEpoch: int16(x.ProducerEpoch),
					LastSequence: x.LastSequence, LastTimestamp: x.LastTimestamp,
					CoordinatorEpoch: x.CoordinatorEpoch, CurrentTxnStartOffset: x.CurrentTxnStartOffset,
				})
			}
		}
	}
	return producers, nil
}

// ProducerIDs returns the ids of the producers in order, each once.
func ProducerIDs(producers []Producer) []int64 {
	var ids []int64
	for _, p := range producers {
		ids = append(ids, p.ProducerID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// TransactionalIDs returns the transactional ids of those producers that have one which the user may describe.
// If some coordinators fail, it returns what the others know, together with the error.
func TransactionalIDs(ctx context.Context, a *kadm.Client, producers []int64) (map[int64]string, error) {
	ids := map[int64]string{}
	if len(producers) == 0 { // The request would list all ids.
		return ids, nil
	}
	listed, err := a.ListTransactions(ctx, producers, nil)
	for id, txn := range listed {
		ids[txn.ProducerID] = id
	}
	return ids, err
}

// Coordinated has the transactions that coordinators know, by the ids of their producers.
type Coordinated map[int64]kadm.DescribedTransaction

// DescribeCoordinated describes the result of TransactionalIDs. It fails if one of the ids is not described,
// because its transaction would seem to hang, and aborting it in one partition would break its atomicity.
func DescribeCoordinated(ctx context.Context, a *kadm.Client, ids map[int64]string) (Coordinated, error) {
	coordinated := Coordinated{}
	if len(ids) == 0 {
		return coordinated, nil
	}
	described, err := a.DescribeTransactions(ctx, slices.Sorted(maps.Values(ids))...)
	if err != nil {
		return nil, err
	}
	for producer, id := range ids {
		txn, ok := described[id]
		if !ok {
			return nil, fmt.Errorf("%s: the coordinator does not describe it", id)
		}
		if txn.Err != nil {
			return nil, fmt.Errorf("%s: %w", id, txn.Err)
		}
		coordinated[producer] = txn
	}
	return coordinated, nil
}

// Of returns the transaction that a producer has open in its partition. Without one the transaction hangs:
// no coordinator knows the producer, or none knows that the partition belongs to its transaction.
func (c Coordinated) Of(p Producer) (kadm.DescribedTransaction, bool) {
	txn := c[p.ProducerID]
	return txn, txn.Topics.Lookup(p.Topic, p.Partition)
}

// AbortInPartition aborts the open transaction of a producer in its partition only, without a coordinator.
func AbortInPartition(ctx context.Context, a *kadm.Client, p Producer) error {
	// A producer whose first transaction hangs has met no coordinator. Epoch 0 fences none that may come.
	marker := kadm.TxnMarkers{ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, CoordinatorEpoch: max(p.CoordinatorEpoch, 0)}
	marker.Topics.Add(p.Topic, p.Partition)
	written, err := a.WriteTxnMarkers(ctx, marker)
	if err != nil {
		return err
	}
	result, ok := written[p.ProducerID].Topics[p.Topic].Partitions[p.Partition]
	if !ok {
		return errors.New("the broker's response does not name the partition")
	}
	return result.Err
}

// DescribeTransaction describes one transactional id.
func DescribeTransaction(ctx context.Context, a *kadm.Client, id string) (kadm.DescribedTransaction, error) {
	described, err := a.DescribeTransactions(ctx, id)
	if err != nil {
		return kadm.DescribedTransaction{}, err
	}
	return described[id], described[id].Err
}

// Transactions describes the transactional ids in the given states, or with nil all of them, in order.
func Transactions(ctx context.Context, a *kadm.Client, states []string) ([]kadm.DescribedTransaction, error) {
	listed, err := a.ListTransactions(ctx, nil, states)
	if err != nil || len(listed) == 0 {
		return nil, err
	}
	described, err := a.DescribeTransactions(ctx, slices.Sorted(maps.Keys(listed))...)
	if err != nil {
		return nil, err
	}
	var all []kadm.DescribedTransaction
	for _, txn := range described.Sorted() {
		if errors.Is(txn.Err, kerr.TransactionalIDNotFound) {
			continue // It has expired since it was listed.
		}
		if txn.Err != nil {
			return nil, fmt.Errorf("%s: %w", txn.TxnID, txn.Err)
		}
		all = append(all, txn)
	}
	return all, nil
}
