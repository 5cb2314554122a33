// SPDX-License-Identifier: Apache-2.0

package rights

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Prepare makes what the requests are about: a topic x-orders with a record, groups x-billing and x-other with
// offsets in it, a transactional id x-pay, and a delegation token of the user x-carol.
// opts say how to connect as a user who may do so.
func Prepare(ctx context.Context, opts ...kgo.Opt) error {
	with := func(more ...kgo.Opt) (*kgo.Client, error) { return kgo.NewClient(append(more, opts...)...) }
	producer, err := with(kgo.TransactionalID("x-pay"), kgo.DefaultProduceTopic("x-orders"), kgo.AllowAutoTopicCreation())
	if err != nil {
		return err
	}
	defer producer.Close()
	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	if err := producer.ProduceSync(ctx, kgo.StringRecord("one")).FirstErr(); err != nil {
		return err
	}
	if err := producer.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return err
	}
	if _, err := tokenRequest("x-carol").RequestWith(ctx, producer); err != nil {
		return err
	}
	consumer, err := with(kgo.ConsumerGroup("x-billing"), kgo.ConsumeTopics("x-orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	defer consumer.Close() // leaves the group
	got := consumer.PollFetches(ctx)
	if got.NumRecords() != 1 {
		return fmt.Errorf("%d records: %w", got.NumRecords(), got.Err())
	}

	// A group is listed once its first record is committed. A commit of offsets waits for that, but a first JoinGroup does not.
	if err := kadm.NewClient(producer).CommitAllOffsets(ctx, "x-other", kadm.OffsetsFromFetches(got)); err != nil {
		return err
	}
	return consumer.CommitRecords(ctx, got.Records()...)
}
