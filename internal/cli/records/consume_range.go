// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/service/console/record"
	"gregor/internal/service/console/view"
)

// topicRanges has the offsets to read in the chosen partitions of each topic.
type topicRanges map[string][]record.Range

// describeTopics returns an error if a topic or a chosen partition does not exist.
func (c *consumer) describeTopics(ctx context.Context) (topics kadm.TopicDetails, _ error) {
	err := c.WithAdmin(ctx, func(ctx context.Context, a *kadm.Client) (err error) {
		if topics, err = a.ListTopicsWithInternal(ctx, c.names...); err != nil {
			return err
		}
		for _, t := range topics.Sorted() {
			switch {
			case errors.Is(t.Err, kerr.UnknownTopicOrPartition):
				return command.TopicError(t.Topic, t.Err, "")
			case t.Err != nil:
				return t.Err
			case c.partitions != nil && int(slices.Max(c.partitions)) >= len(t.Partitions):
				return missingPartition(t.Topic, slices.Max(c.partitions), len(t.Partitions))
			}
		}
		return nil
	})
	return topics, err
}

func missingPartition(topic string, partition int32, count int) error {
	return fmt.Errorf("topic %s has no partition %d: it has %s, counted from 0", topic, partition, command.Counted(count, "partition", "partitions"))
}

func (c *consumer) findRanges(ctx context.Context, topics kadm.TopicDetails) (ranges topicRanges, _ error) {
	var chosen []client.TopicPartition
	topics.EachPartition(func(p kadm.PartitionDetail) {
		if c.partitions == nil || slices.Contains(c.partitions, p.Partition) {
			chosen = append(chosen, client.TopicPartition{Topic: p.Topic, Partition: p.Partition})
		}
	})
	err := c.WithAdmin(ctx, func(ctx context.Context, a *kadm.Client) error {
		starts, err := listChosen(ctx, a, c.start, chosen)
		if err != nil {
			return err
		}
		limits, err := listChosen(ctx, a, c.end, chosen)
		if err != nil {
			return err
		}
		// An offset or a time may lie beyond the oldest open transaction, which a reader of committed records cannot pass.
		ends, err := listChosen(ctx, a, client.AtEnd(c.committed), chosen)
		if err != nil {
			return err
		}
		ranges = topicRanges{}
		for i, tp := range chosen {
			r := record.Range{Partition: tp.Partition, From: view.Int64(starts[i]), To: view.Int64(min(limits[i], ends[i]))}
			ranges[tp.Topic] = append(ranges[tp.Topic], r)
		}
		return nil
	})
	return ranges, err
}

// listChosen returns the offset of a position in each chosen partition. Other partitions may be unavailable.
func listChosen(ctx context.Context, a *kadm.Client, at client.Start, chosen []client.TopicPartition) ([]int64, error) {
	listed, failed := at.List(ctx, a, client.TopicsOf(chosen)...)
	offsets := make([]int64, len(chosen))
	for i, tp := range chosen {
		o, found := listed.Lookup(tp.Topic, tp.Partition)
		switch {
		case !found && failed != nil:
			return nil, failed
		case !found:
			return nil, kerr.LeaderNotAvailable
		case o.Err != nil:
			return nil, o.Err
		}
		offsets[i] = o.Offset
	}
	return offsets, nil
}

// holdRanges sets the positions and the ends of the partitions that remain to be read, and returns where they begin.
func (c *consumer) holdRanges(ranges topicRanges) map[string]map[int32]kgo.Offset {
	from := map[string]map[int32]kgo.Offset{}
	at := map[string]map[int32]int64{}
	for topic, list := range ranges {
		for _, r := range list {
			if c.last > 0 {
				r.From = max(r.From, r.To) // The range has been printed.
			}
			if !c.follow && r.From >= r.To {
				continue
			}
			set(from, topic, r.Partition, kgo.NewOffset().At(int64(r.From)))
			set(at, topic, r.Partition, int64(r.From))
			if !c.follow {
				set(c.ends, topic, r.Partition, int64(r.To))
			}
		}
	}
	c.at.Hold(at)
	return from
}

// printLast prints the newest matches of each topic. It searches backwards for the offsets at which they begin, and
// then reads forwards, so that it need not keep them in memory.
func (c *consumer) printLast(ctx context.Context, ranges topicRanges) error {
	return c.WithClient(ctx, func(ctx context.Context, cl *kgo.Client, _ *kadm.Client) error {
		for _, topic := range slices.Sorted(maps.Keys(ranges)) {
			log := &record.Log{Client: cl, Topic: topic, Committed: c.committed}
			newest, err := c.findLast(ctx, log, ranges[topic])
			if err != nil {
				return err
			}
			err = c.printByTime(ctx, log, newest)
			if err := errors.Join(err, c.printer.out.Flush()); err != nil {
				return err
			}
		}
		return nil
	})
}

// findLast narrows the ranges to those that contain the newest matches.
func (c *consumer) findLast(ctx context.Context, log *record.Log, ranges []record.Range) ([]record.Range, error) {
	search := record.Search{Log: log, Match: c.printer.matches}
	search.Start(ranges, nil)
	oldest := map[int32]int64{}
	for found := 0; found < c.last && !search.Done(); {
		r, err := search.Step(ctx)
		if err != nil {
			return nil, err
		}
		if c.printer.registryErr != nil {
			return nil, c.printer.registryErr
		}
		if r != nil {
			oldest[r.Partition] = r.Offset
			found++
		}
	}
	var narrowed []record.Range
	for _, r := range ranges {
		if offset, ok := oldest[r.Partition]; ok {
			narrowed = append(narrowed, record.Range{Partition: r.Partition, From: view.Int64(offset), To: r.To})
		}
	}
	return narrowed, nil
}

func (c *consumer) printByTime(ctx context.Context, log *record.Log, ranges []record.Range) error {
	search := record.Search{Log: log, Oldest: true, Match: func(*kgo.Record) bool { return true }}
	search.Start(ranges, nil)
	for !search.Done() && !c.reachedLimit() {
		r, err := search.Step(ctx)
		if err != nil {
			return err
		}
		if r == nil {
			continue
		}
		if err := c.printRecord(r); err != nil {
			return err
		}
	}
	return nil
}
