// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// blockedPartition is a partition in which an open transaction stops readers of committed records before the end that they want.
type blockedPartition struct {
	client.TopicPartition
	stable, end int64
}

// findBlocked takes the wanted end of each partition.
func findBlocked(ctx context.Context, a *kadm.Client, partitions []client.TopicPartition, ends []int64) ([]blockedPartition, error) {
	stable, err := listChosen(ctx, a, client.AtEnd(true), partitions)
	if err != nil {
		return nil, err
	}
	var blocked []blockedPartition
	for i, tp := range partitions {
		if stable[i] < ends[i] {
			blocked = append(blocked, blockedPartition{tp, stable[i], ends[i]})
		}
	}
	return blocked, nil
}

// describeBlocked names the transaction of the first partition, if the user may know it.
func describeBlocked(ctx context.Context, a *kadm.Client, blocked []blockedPartition) string {
	ctx, cancel := context.WithTimeout(ctx, command.RequestTimeout)
	defer cancel()

	first := blocked[0]
	name := "an open transaction"
	found, _ := admin.SurveyBlockingTxns(ctx, a, kadm.TopicsSet{first.Topic: {first.Partition: {}}})
	if len(found) > 0 && found[0].StableOffset == first.stable {
		name = "the open transaction of " + command.EscapeControls(found[0].Name())
	}

	text := fmt.Sprintf("%s holds back the offsets %d to %d of %s", name, first.stable, first.end-1, first.TopicPartition)
	if len(blocked) > 1 {
		text += ", and " + plural.Phrase(len(blocked)-1, "further partition is", "further partitions are") + " held back too"
	}
	return fmt.Sprintf("%s (see gregor txn holders %s)", text, first.Topic)
}

// openTransactionWarning says why --committed will stop early, or returns "". It must be called before
// the ends are listed, so that a transaction which ends in between hides no record unnoticed.
func (c *consumer) openTransactionWarning(ctx context.Context, topics kadm.TopicDetails) (warning string) {
	if !c.committed || c.follow {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, command.RequestTimeout)
	defer cancel()

	chosen := c.chosenPartitions(topics)
	err := c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
		a := kadm.NewClient(cl)
		ends, err := listChosen(ctx, a, c.uncommittedEnd, chosen)
		if err != nil {
			return err
		}
		blocked, err := findBlocked(ctx, a, chosen, ends)
		if len(blocked) > 0 {
			warning = "the output may lack committed records, because " + describeBlocked(ctx, a, blocked)
		}
		return err
	})
	if err != nil {
		return "it is unknown whether an open transaction has held back records: " + err.Error()
	}
	return warning
}
