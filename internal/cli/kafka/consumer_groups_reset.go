// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/admin"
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
		groups, err := t.describeGroups(ctx, []string{id})
		switch {
		case errors.Is(err, kerr.GroupIDNotFound): // The reset creates the group.
		case err != nil:
			return fmt.Errorf("java.util.concurrent.ExecutionException: %w", err)
		case groups[0].State != "Empty" && groups[0].State != "Dead":
			t.problem(fmt.Sprintf("Assignments can only be reset if the group '%s' is inactive, but the current state is %s.", id, groups[0].State))
			plan = append(plan, groupOffsets{group: id})
			continue
		}
		offsets, err := t.planReset(ctx, id)
		if err != nil {
			return err
		}
		if t.execute.Given && !t.dryRun.Given && len(offsets) > 0 {
			if err := admin.SetOffsets(ctx, t.cl, id, false, offsets); err != nil {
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
	groupWidth, topicWidth := 15, 15
	for _, g := range plan {
		groupWidth = max(groupWidth, len(g.group))
		for tp := range g.offsets {
			topicWidth = max(topicWidth, len(tp.Topic))
		}
	}
	if len(plan) > 0 {
		t.env.printf("\n%-*s %-*s %-10s %s", groupWidth, "GROUP", topicWidth, "TOPIC", "PARTITION", "NEW-OFFSET")
	}
	for _, g := range plan {
		for _, tp := range g.sorted() {
			t.env.printf("\n%-*s %-*s %-10d %d", groupWidth, g.group, topicWidth, tp.Topic, tp.Partition, g.offsets[tp])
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
