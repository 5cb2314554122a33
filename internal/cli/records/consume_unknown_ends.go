// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/diagnose"
)

// After a restart on full disks, the leader of a partition may not know its end until the topic is trimmed. That must not keep
// a consumer from the other partitions. A consumer that stops at the end names such a partition, and fails. A consumer that
// follows its topics warns, and reads the partition as soon as the leader can tell where to begin.

// findUnknownEnds leaves other errors to the reading, which reports them or waits.
func (c *consumer) findUnknownEnds(ctx context.Context, topics kadm.TopicDetails) {
	if !c.needsRanges() && !allHaveLeaders(topics) {
		return // The request would only delay the start.
	}
	ctx, cancel := context.WithTimeout(ctx, command.RequestTimeout)
	defer cancel()

	chosen := c.chosenPartitions(topics)
	_ = c.WithClient(ctx, func(ctx context.Context, _ *kgo.Client, a *kadm.Client) error {
		ends, err := client.AtEnd(false).ListChosen(ctx, a, chosen)
		if err == nil {
			c.unknownEnds = slices.DeleteFunc(chosen, func(tp client.TopicPartition) bool {
				_, isKnown := ends[tp]
				return isKnown
			})
		}
		return err
	})
	if !c.follow || len(c.unknownEnds) == 0 {
		return
	}

	warning := listPartitions(c.unknownEnds) + " may wait, because its leader does not know its end yet (see gregor cluster status)"
	if c.fromEnd || c.last > 0 {
		warning += ". The output may lack the records that it has by then"
	}
	fmt.Fprintln(c.Env.Err, "warning:", warning)
}

func (c *consumer) hasUnknownEnd(topic string, partition int32) bool {
	return slices.Contains(c.unknownEnds, client.TopicPartition{Topic: topic, Partition: partition})
}

// followUnknownEnds adds the partitions that have no range. The client looks for their first offsets until it finds them.
func (c *consumer) followUnknownEnds(from map[string]map[int32]kgo.Offset, ofGroup map[client.TopicPartition]int64) {
	for _, tp := range c.unknownEnds {
		start := c.start.Offset
		if offset, isCommitted := ofGroup[tp]; isCommitted {
			start = kgo.NewOffset().At(offset)
		}
		if c.last > 0 {
			start = kgo.NewOffset().AtEnd()
		}
		set(from, tp.Topic, tp.Partition, start)
	}
}

func (c *consumer) unknownEndsError() error {
	lacking := slices.DeleteFunc(slices.Clone(c.unknownEnds), func(tp client.TopicPartition) bool {
		_, wasAssigned := c.ends[tp.Topic][tp.Partition]
		return c.group != "" && !c.share && !wasAssigned
	})
	if len(lacking) == 0 || c.follow || c.reachedLimit() {
		return nil
	}
	return fmt.Errorf("the output may lack records of %s, whose leader does not know its end yet (see gregor cluster status)",
		listPartitions(lacking))
}

func listPartitions(partitions []client.TopicPartition) string {
	names := make([]string, len(partitions))
	for i, tp := range partitions {
		names[i] = tp.String()
	}
	slices.Sort(names)
	return diagnose.List(names)
}
