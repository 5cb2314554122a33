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

type groupOffsets struct {
	group   string
	offsets map[client.TopicPartition]int64
}

// sorted gives the partitions in the order of Java's HashMap.
func (g groupOffsets) sorted() []client.TopicPartition {
	keys := slices.SortedFunc(maps.Keys(g.offsets), client.ComparePartitions)
	return java.PartitionOrder(keys)
}

func (t *groupsTool) doReset(ctx context.Context) error {
	ids, err := t.wanted(ctx)
	if err != nil {
		return err
	}
	var plan []groupOffsets
	for _, id := range java.StringSet(ids) {
		views, err := t.views(ctx, []string{id})
		switch {
		case errors.Is(err, kerr.GroupIDNotFound): // The reset creates the group.
		case err != nil:
			return fmt.Errorf("java.util.concurrent.ExecutionException: %w", err)
		case views[0].state != "Empty" && views[0].state != "Dead":
			t.problem(fmt.Sprintf("Assignments can only be reset if the group '%s' is inactive, but the current state is %s.", id, views[0].state))
			plan = append(plan, groupOffsets{group: id})
			continue
		}
		offsets, err := t.planReset(ctx, id)
		if err != nil {
			return err
		}
		if t.execute.Given && !t.dryRun.Given && len(offsets) > 0 {
			commit := kadm.Offsets{}
			for tp, at := range offsets {
				commit.AddOffset(tp.Topic, tp.Partition, at, -1)
			}
			resps, err := t.adm.CommitOffsets(ctx, id, commit)
			if err == nil {
				err = resps.Error()
			}
			if err != nil {
				return client.WithMessage(err, nil)
			}
		}
		plan = append(plan, groupOffsets{id, offsets})
	}
	t.printReset(plan)
	return nil
}

func (t *groupsTool) printReset(plan []groupOffsets) {
	if t.export.Given {
		for _, g := range plan {
			for _, tp := range g.sorted() {
				if len(t.group.Values) != 1 {
					t.env.printf("%s,", csvField(g.group))
				}
				t.env.printf("%s,%d,%d\n", csvField(tp.Topic), tp.Partition, g.offsets[tp])
			}
		}
		t.env.printf("\n")
		return
	}
	gw, tw := 15, 15
	for _, g := range plan {
		gw = max(gw, len(g.group))
		for tp := range g.offsets {
			tw = max(tw, len(tp.Topic))
		}
	}
	if len(plan) > 0 {
		t.env.printf("\n%-*s %-*s %-10s %s", gw, "GROUP", tw, "TOPIC", "PARTITION", "NEW-OFFSET")
	}
	for _, g := range plan {
		for _, tp := range g.sorted() {
			t.env.printf("\n%-*s %-*s %-10d %d", gw, g.group, tw, tp.Topic, tp.Partition, g.offsets[tp])
		}
	}
	t.env.printf("\n")
}

// csvField quotes what Jackson's CSV writer quotes: long texts, and those with a character up to the comma.
func csvField(s string) string {
	if len([]rune(s)) > 24 || strings.ContainsFunc(s, func(r rune) bool { return r <= ',' }) {
		return `"` + strings.ReplaceAll(s, `"`, `""`) + `"`
	}
	return s
}

// planReset decides the new offsets of one group.
func (t *groupsTool) planReset(ctx context.Context, group string) (map[client.TopicPartition]int64, error) {
	var list []client.TopicPartition
	var current map[client.TopicPartition]kadm.Offset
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
	at := func(listed func(context.Context, ...string) (kadm.ListedOffsets, error), list []client.TopicPartition) (map[client.TopicPartition]int64, error) {
		out := map[client.TopicPartition]int64{}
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
	clamp := func(want map[client.TopicPartition]int64) (map[client.TopicPartition]int64, error) {
		keys := slices.SortedFunc(maps.Keys(want), client.ComparePartitions)
		starts, err := at(t.adm.ListStartOffsets, keys)
		if err != nil {
			return nil, err
		}
		ends, err := at(t.adm.ListEndOffsets, keys)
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
	byTime := func(ms int64) (map[client.TopicPartition]int64, error) {
		out := map[client.TopicPartition]int64{}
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
		ends, err := at(t.adm.ListEndOffsets, empty)
		maps.Copy(out, ends)
		return out, err
	}
	want := map[client.TopicPartition]int64{}
	switch {
	case t.toOffset.Given:
		for _, tp := range list {
			want[tp] = t.toOffset.Int()
		}
		return clamp(want)
	case t.toEarliest.Given:
		return at(t.adm.ListStartOffsets, list)
	case t.toLatest.Given:
		return at(t.adm.ListEndOffsets, list)
	case t.shift.Given:
		for _, tp := range list {
			o, ok := current[tp]
			if !ok {
				return nil, t.o.Usage("Cannot shift offset for partition %s since there is no current committed offset", tp)
			}
			want[tp] = o.At + t.shift.Int()
		}
		return clamp(want)
	case t.toDatetime.Given:
		ms, err := parseDateTime(t.toDatetime.Value())
		if err != nil {
			return nil, fmt.Errorf("java.text.ParseException: %w", err)
		}
		return byTime(ms)
	case t.byDuration.Given:
		d, err := span.ParseISO(t.byDuration.Value())
		if err != nil {
			return nil, err
		}
		return byTime(time.Now().Add(-d).UnixMilli())
	case t.fromFile.Given:
		file, err := t.readPlan()
		if err != nil {
			return nil, err
		}
		of, ok := file[group]
		if !ok {
			t.problem("No reset plan for group " + group + " found.")
			return want, nil
		}
		if err := t.requirePlan(ctx, slices.SortedFunc(maps.Keys(of), client.ComparePartitions)); err != nil {
			return nil, err
		}
		return clamp(of)
	case t.toCurrent.Given:
		var rest []client.TopicPartition
		for _, tp := range list {
			if o, ok := current[tp]; ok && o.At >= 0 {
				want[tp] = o.At
			} else {
				rest = append(rest, tp)
			}
		}
		ends, err := at(t.adm.ListEndOffsets, rest)
		maps.Copy(want, ends)
		return want, err
	}
	var names []string
	for _, s := range t.scenarios() {
		names = append(names, s.String())
	}
	return nil, t.o.Usage("Option '%s' requires one of the following scenarios: %s", t.reset, java.List(names))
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
