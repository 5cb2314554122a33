// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/span"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// offsetMap has an offset for each of some partitions.
type offsetMap = map[client.TopicPartition]int64

// planReset decides the new offsets of one group.
func (t *groupsTool) planReset(ctx context.Context, group string) (offsetMap, error) {
	var list []client.TopicPartition
	var current committedOffsets
	var err error
	if t.allTopics.Given || t.shift.Given || t.toCurrent.Given {
		if current, err = t.current(ctx, group); err != nil {
			return nil, err
		}
	}

	switch {
	case t.allTopics.Given:
		list = slices.SortedFunc(maps.Keys(current), client.ComparePartitions)
	case t.topic.Given:
		if list, err = t.topicScope(ctx, func(_ string, err error) error { return err }); err != nil {
			return nil, err
		}
	case !t.fromFile.Given:
		return nil, t.o.Usage("One of the reset scopes should be defined: --all-topics, --topic.")
	}
	if err := t.requirePartitions(ctx, list); err != nil {
		return nil, err
	}

	switch {
	case t.toOffset.Given:
		want := offsetMap{}
		for _, tp := range list {
			want[tp] = t.toOffset.Int()
		}
		return t.clamp(ctx, want)
	case t.toEarliest.Given:
		return listOffsets(ctx, t.adm.ListStartOffsets, list)
	case t.toLatest.Given:
		return listOffsets(ctx, t.adm.ListEndOffsets, list)
	case t.shift.Given:
		return t.planShift(ctx, list, current)
	case t.toDatetime.Given:
		ms, err := parseDateTime(t.toDatetime.Value())
		if err != nil {
			return nil, fmt.Errorf("java.text.ParseException: %w", err)
		}
		return t.planTime(ctx, list, ms)
	case t.byDuration.Given:
		d, err := span.ParseISO(t.byDuration.Value())
		if err != nil {
			return nil, err
		}
		return t.planTime(ctx, list, time.Now().Add(-d).UnixMilli())
	case t.fromFile.Given:
		return t.planFromFile(ctx, group)
	case t.toCurrent.Given:
		return t.planCurrent(ctx, list, current)
	}
	return nil, t.o.Usage("Option '%s' requires one of the following scenarios: %s", t.reset, java.List(t.scenarios()))
}

// offsetLister is one of kadm's methods that list offsets.
type offsetLister func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error)

// listOffsets fails unless it finds the offset of each partition of the list.
func listOffsets(ctx context.Context, listed offsetLister, list []client.TopicPartition) (offsetMap, error) {
	out := offsetMap{}
	if len(list) == 0 {
		return out, nil
	}
	offsets, err := listed(ctx, client.TopicsOf(list)...)
	if err != nil {
		return nil, client.WithMessage(client.RequestError(err, "listOffsets"), nil)
	}
	for _, tp := range list {
		o, ok := offsets.Lookup(tp.Topic, tp.Partition)
		if !ok || o.Err != nil {
			return nil, java.Failf("Error getting offset of topic partition: %s", tp)
		}
		out[tp] = o.Offset
	}
	return out, nil
}

// clamp moves the offsets that are outside of their logs to the nearer end.
func (t *groupsTool) clamp(ctx context.Context, want offsetMap) (offsetMap, error) {
	keys := slices.SortedFunc(maps.Keys(want), client.ComparePartitions)
	starts, err := listOffsets(ctx, t.adm.ListStartOffsets, keys)
	if err != nil {
		return nil, err
	}
	ends, err := listOffsets(ctx, t.adm.ListEndOffsets, keys)
	if err != nil {
		return nil, err
	}
	for tp, o := range want {
		if in := max(min(o, ends[tp]), starts[tp]); in != o {
			t.env.warnf("%s: %d is outside of the log, %d is taken", tp, o, in)
			want[tp] = in
		}
	}
	return want, nil
}

// planTime returns the first offset at or after a time, or the end of a partition that has no such record.
func (t *groupsTool) planTime(ctx context.Context, list []client.TopicPartition, ms int64) (offsetMap, error) {
	out := offsetMap{}
	offsets, err := listAtTime(ctx, t.cl, list, ms)
	if err != nil {
		return nil, err
	}
	var empty []client.TopicPartition
	for _, tp := range list {
		if o, ok := offsets[tp]; ok && o >= 0 {
			out[tp] = o
		} else {
			empty = append(empty, tp)
		}
	}
	for _, tp := range java.PartitionOrder(empty) {
		t.env.printf("\nWarn: Partition %d from topic %s is empty. Falling back to latest known offset.\n", tp.Partition, tp.Topic)
	}
	ends, err := listOffsets(ctx, t.adm.ListEndOffsets, empty)
	maps.Copy(out, ends)
	return out, err
}

func (t *groupsTool) planShift(ctx context.Context, list []client.TopicPartition, current committedOffsets) (offsetMap, error) {
	want := offsetMap{}
	for _, tp := range list {
		o, ok := current[tp]
		if !ok {
			return nil, t.o.Usage("Cannot shift offset for partition %s since there is no current committed offset", tp)
		}
		want[tp] = o.At + t.shift.Int()
	}
	return t.clamp(ctx, want)
}

func (t *groupsTool) planFromFile(ctx context.Context, group string) (offsetMap, error) {
	file, err := t.readPlan()
	if err != nil {
		return nil, err
	}
	of, ok := file[group]
	if !ok {
		t.problem("No reset plan for group " + group + " found.")
		return offsetMap{}, nil
	}
	if err := t.requirePlan(ctx, slices.SortedFunc(maps.Keys(of), client.ComparePartitions)); err != nil {
		return nil, err
	}
	return t.clamp(ctx, of)
}

// planCurrent keeps the group's offsets, and takes the end of each partition that has none.
func (t *groupsTool) planCurrent(ctx context.Context, list []client.TopicPartition, current committedOffsets) (offsetMap, error) {
	want := offsetMap{}
	var rest []client.TopicPartition
	for _, tp := range list {
		if o, ok := current[tp]; ok && o.At >= 0 {
			want[tp] = o.At
		} else {
			rest = append(rest, tp)
		}
	}
	ends, err := listOffsets(ctx, t.adm.ListEndOffsets, rest)
	maps.Copy(want, ends)
	return want, err
}

// requirePlan refuses a file that names what the cluster does not have.
//
// Differs from Kafka: that a partition is missing is told at once, not by a
// timeout.
func (t *groupsTool) requirePlan(ctx context.Context, list []client.TopicPartition) error {
	d, err := t.adm.ListTopicsWithInternal(ctx, client.TopicsOf(list)...)
	if err != nil {
		return client.RequestError(err, "describeTopics")
	}
	for _, tp := range list {
		failed := "java.util.concurrent.ExecutionException: org.apache.kafka.common.errors."
		switch err := d[tp.Topic].Err; {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			return fmt.Errorf("%sUnknownTopicOrPartitionException: Failed to fetch metadata for partition %s because metadata for topic `%s` could not be found", failed, tp, tp.Topic)
		case errors.Is(err, kerr.InvalidTopicException):
			return fmt.Errorf("%sInvalidTopicException: Failed to fetch metadata for partition %s due to invalid topic `%s`", failed, tp, tp.Topic)
		}
	}
	return t.requirePartitions(ctx, list)
}

func (t *groupsTool) requirePartitions(ctx context.Context, list []client.TopicPartition) error {
	if len(list) == 0 {
		return nil
	}
	d, err := t.adm.ListTopicsWithInternal(ctx, client.TopicsOf(list)...)
	if err != nil {
		return client.RequestError(err, "describeTopics")
	}
	var gone, leaderless []string
	for _, tp := range list {
		if err := d[tp.Topic].Err; err != nil {
			return fmt.Errorf("java.util.concurrent.ExecutionException: %s", java.ExceptionText(err))
		}
		p, ok := d[tp.Topic].Partitions[tp.Partition]
		switch {
		case !ok:
			gone = append(gone, tp.String())
		case p.Leader < 0:
			leaderless = append(leaderless, tp.String())
		}
	}
	if len(gone) > 0 {
		return fmt.Errorf("The partitions \"%s\" do not exist", strings.Join(gone, ","))
	}
	if len(leaderless) > 0 {
		return fmt.Errorf("The partitions \"%s\" have no leader", strings.Join(leaderless, ","))
	}
	return nil
}
