// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/fetch"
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
	return fmt.Errorf("topic %s has no partition %d: it has %s, counted from 0", topic, partition, plural.Count(count, "partition"))
}

func (c *consumer) chosenPartitions(topics kadm.TopicDetails) (chosen []client.TopicPartition) {
	topics.EachPartition(func(p kadm.PartitionDetail) {
		tp := client.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		if (c.partitions == nil || slices.Contains(c.partitions, p.Partition)) && !slices.Contains(c.unknownEnds, tp) {
			chosen = append(chosen, tp)
		}
	})
	return chosen
}

// findRanges takes the offsets of the group that --from names.
func (c *consumer) findRanges(
	ctx context.Context, topics kadm.TopicDetails, ofGroup map[client.TopicPartition]int64,
) (ranges topicRanges, _ error) {
	chosen := c.chosenPartitions(topics)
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
			c.missing.listed(tp, starts[i])
			starts[i] = max(starts[i], min(ofGroup[tp], ends[i]))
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

func (c *consumer) hasKey() bool {
	return c.printer.filter != nil && c.printer.filter.MayLookUpKey()
}

// findConditional makes --key literal for the conditional topics, and reports whether all topics are conditional.
func (c *consumer) findConditional(ctx context.Context, topics kadm.TopicDetails) bool {
	if !c.hasKey() || len(topics) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, command.RequestTimeout)
	defer cancel()

	found := 0
	err := c.WithClient(ctx, func(ctx context.Context, cl *kgo.Client, _ *kadm.Client) error {
		for name, t := range topics {
			probe, err := client.FetchFrom(ctx, cl, t, fetch.ProbeKeys(0))
			if err == nil && probe.Page != nil && probe.Page.Conditional {
				c.printer.filter.TakeKeyLiterally(name)
				found++
			}
		}
		return nil
	})
	return err == nil && found == len(topics)
}

// planLookup returns nil for a scan.
func (c *consumer) planLookup(ctx context.Context, log *record.Log, ranges []record.Range) *record.Lookup {
	lookup := log.PlanLookup(ctx, c.printer.filter, c.printer.registry, ranges) // --scan needs its effect on the filter too.
	if lookup != nil && lookup.MayLackStart && c.last == 0 {
		fmt.Fprintf(c.Env.Err, "warning: the key's history may lack its start, because old records of %s have been deleted\n", log.Topic)
	}
	if lookup == nil || c.scan {
		return nil
	}
	if lookup.Spellings != "" {
		fmt.Fprintf(c.Env.Err, "note: looking up keys stored as %s; --scan finds other spellings\n", command.WithoutControlCodes(lookup.Spellings))
	}
	return lookup
}

// printSearched prints the topics that need --last or have an index for --key, and empties their ranges. For --last, it searches
// backwards for the offsets at which the newest matches begin, and then reads forwards, so that it need not keep them in memory.
func (c *consumer) printSearched(ctx context.Context, ranges topicRanges) error {
	return c.WithClient(ctx, func(ctx context.Context, cl *kgo.Client, _ *kadm.Client) error {
		for _, topic := range slices.Sorted(maps.Keys(ranges)) {
			log := &record.Log{Client: cl, Topic: topic, Committed: c.committed}
			source := record.Search{Log: log, Lookup: c.planLookup(ctx, log, ranges[topic]), PendingBytes: mergeBytes}
			if source.Lookup == nil && c.last == 0 {
				continue
			}

			wanted, unread, err := c.findLast(ctx, source, ranges[topic])
			if err != nil {
				return err
			}
			counted := c.printer.unreadable
			err = c.printByTime(ctx, source, wanted)
			if c.last > 0 {
				c.printer.unreadable = counted + unread // Printing has seen only some of these records again.
			}
			if err := errors.Join(err, c.printer.out.Flush()); err != nil {
				return err
			}
			for i, r := range ranges[topic] {
				ranges[topic][i].From = max(r.From, r.To)
			}
		}
		return nil
	})
}

// findLast narrows the ranges to those that contain the newest matches. It also returns how many records the filter could not read
// on the way.
func (c *consumer) findLast(ctx context.Context, search record.Search, ranges []record.Range) (_ []record.Range, unread int, _ error) {
	if c.last == 0 {
		return ranges, 0, nil
	}

	search.Match, search.Unreadable = c.printer.matches, c.printer.wasUnreadable
	search.Check, search.PlacesOnly = c.printer.registryErr, true
	search.Start(ranges, nil)
	found := 0
	narrowed, err := search.Narrow(ctx, func(*kgo.Record) bool {
		found++
		return found < c.last
	})
	return narrowed, search.Unread, err
}

func (c *consumer) printByTime(ctx context.Context, search record.Search, ranges []record.Range) error {
	if c.reachedLimit() {
		return nil
	}
	for r, err := range mergeByTime(ctx, search, ranges) {
		if err != nil {
			return err
		}
		if err := c.printRecord(r); err != nil || c.reachedLimit() {
			return err
		}
	}
	return nil
}

// mergeByTime yields the records of the ranges with the oldest first, and keeps the order within each partition.
func mergeByTime(ctx context.Context, search record.Search, ranges []record.Range) iter.Seq2[*kgo.Record, error] {
	return func(yield func(*kgo.Record, error) bool) {
		search.Oldest, search.Match = true, func(*kgo.Record) bool { return true }
		search.Start(ranges, nil)
		for !search.Done() {
			r, err := search.Step(ctx)
			if r == nil && err == nil {
				continue
			}
			if !yield(r, err) {
				return
			}
		}
	}
}
