// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

func (t *transactions) findHanging(ctx context.Context) error {
	if !t.ns.Has("topic") && !t.ns.Has("broker_id") {
		return java.Failf("The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search")
	}
	if t.ns.Has("partition") && !t.ns.Has("topic") {
		return java.Failf("The --partition argument requires --topic to be provided")
	}
	set, err := t.search(ctx)
	if err != nil {
		return err
	}
	overdue, err := t.overdue(ctx, set)
	if err != nil {
		return err
	}
	hanging, err := t.hanging(ctx, overdue)
	if err != nil {
		return err
	}
	rows := [][]any{
		{"Topic", "Partition", "ProducerId", "ProducerEpoch", "CoordinatorEpoch", "StartOffset", "LastTimestamp", "Duration(min)"},
	}
	for _, p := range hanging {
		minutes := int64(time.Since(time.UnixMilli(p.LastTimestamp)).Minutes())
		rows = append(rows, []any{
			p.Topic, p.Partition, p.ProducerID, p.ProducerEpoch, p.CoordinatorEpoch, p.CurrentTxnStartOffset, p.LastTimestamp, minutes,
		})
	}
	t.table(rows)
	return nil
}

// search lists the partitions to look at.
func (t *transactions) search(ctx context.Context) (kadm.TopicsSet, error) {
	if t.ns.Has("partition") {
		return t.one(), nil
	}
	var topics []string
	if t.ns.Has("topic") {
		topics = []string{t.ns.Get("topic")}
	}
	details, err := t.adm.ListTopicsWithInternal(ctx, topics...)
	if err != nil {
		return nil, failed("Failed to list topics", client.RequestError(err, "listTopics"))
	}
	set := kadm.TopicsSet{}
	for _, d := range details.Sorted() {
		if d.Err != nil {
			return nil, failed("Failed to describe 1 topics", client.WithMessage(d.Err, nil))
		}
		for _, p := range d.Partitions.Sorted() {
			if !t.ns.Has("broker_id") || slices.Contains(p.Replicas, int32(t.ns.Int("broker_id"))) {
				set.Add(d.Topic, p.Partition)
			}
		}
	}
	return set, nil
}

// overdue returns the producers with an open transaction that have been silent for longer than a transaction may take.
func (t *transactions) overdue(ctx context.Context, set kadm.TopicsSet) ([]admin.Producer, error) {
	if len(set) == 0 {
		return nil, nil
	}
	producers, err := t.producers(ctx, set)
	if err != nil {
		return nil, failed("Failed to describe producers", err)
	}
	limit := time.Now().UnixMilli() - t.ns.Int("max_transaction_timeout")*time.Minute.Milliseconds()
	return slices.DeleteFunc(producers, func(p admin.Producer) bool { return p.CurrentTxnStartOffset < 0 || p.LastTimestamp >= limit }), nil
}

// hanging returns those of the open transactions that no coordinator will end.
func (t *transactions) hanging(ctx context.Context, open []admin.Producer) ([]admin.Producer, error) {
	producers := admin.ProducerIDs(open)
	ids, err := admin.TransactionalIDs(ctx, t.adm, producers)
	if err != nil {
		what := fmt.Sprintf("Failed to list transactions for %d producers", len(producers))
		return nil, failed(what, client.RequestError(err, "listTransactions"))
	}
	coordinated, err := admin.DescribeCoordinated(ctx, t.adm, ids)
	if err != nil {
		return nil, failed(fmt.Sprintf("Failed to describe %d transactions", len(ids)), client.RequestError(err, "describeTransactions"))
	}
	return slices.DeleteFunc(open, func(p admin.Producer) bool {
		_, known := coordinated.Of(p)
		return known
	}), nil
}
