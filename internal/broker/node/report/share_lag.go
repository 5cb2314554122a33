// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"time"

	"gregor/internal/broker/coord/group"
	"gregor/internal/broker/coord/share"
	"gregor/internal/diagnose/activity"
)

// addSharePositions gives the share groups a commit for each partition in which they have a start offset, so that they get the series of
// other groups. Its offset is the start offset plus the later records that are finished, which makes the distance to the end the lag.
// A group of which one state cannot be read gets no commits, because its lag would be too small. The result is false then.
func addSharePositions(
	now time.Time, groups []activity.Group, topics []group.SharedTopic, do func(context.Context, []share.Op) []share.Outcome,
) (complete bool) {
	if len(topics) == 0 {
		return true
	}
	var ops []share.Op
	for _, t := range topics {
		for _, index := range t.Partitions {
			ops = append(ops, share.Op{Kind: share.Summarize, Key: share.Key{Group: t.Group, Topic: t.TopicID, Partition: index}})
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), shardTimeout)
	defer cancel()
	outcomes := do(ctx, ops)

	commits, left, failed := map[string][]activity.Commit{}, map[string][]string{}, map[string]bool{}
	for _, t := range topics {
		// The jobs of a queue wait for the group even if no worker is left, so a queue never counts as left or as abandoned.
		var advanced int64
		if t.IsAwaited {
			advanced = now.UnixMilli()
		} else if t.HasLeft {
			left[t.Group] = append(left[t.Group], t.Name)
		}

		for i, o := range outcomes[:len(t.Partitions)] {
			if o.Err != nil {
				failed[t.Group] = true
			} else if o.Start >= 0 {
				commits[t.Group] = append(commits[t.Group], activity.Commit{
					Topic: t.Name, Partition: t.Partitions[i], Offset: o.Start + int64(max(o.Complete, 0)), Advanced: advanced,
				})
			}
		}
		outcomes = outcomes[len(t.Partitions):]
	}

	for i := range groups {
		if g := &groups[i]; commits[g.ID] != nil && !failed[g.ID] {
			g.Commits, g.Left = commits[g.ID], left[g.ID]
		}
	}
	return len(failed) == 0
}
