// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord/group"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/coord/share"
	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

func TestSharePositions(t *testing.T) {
	topic := func(name string, partitions ...int32) record.ShareTopic {
		return record.ShareTopic{Name: name, Partitions: partitions}
	}
	topics := []group.SharedTopic{
		{Group: "workers", ShareTopic: topic("jobs", 0, 1), IsAwaited: true, HasLeft: true},
		{Group: "unknown", ShareTopic: topic("jobs", 0, 1)},
		{Group: "workers", ShareTopic: topic("old", 4), HasLeft: true},
	}
	answer := func(context.Context, []share.Op) []share.Outcome {
		return []share.Outcome{
			{State: share.State{Start: 10, Complete: 5}}, {State: share.State{Start: -1, Complete: -1}},
			{State: share.State{Start: 1}}, {Err: kerr.CoordinatorNotAvailable},
			{State: share.State{Start: 7, Complete: -1}},
		}
	}

	groups := []activity.Group{{ID: "unknown"}, {ID: "workers"}}
	assert.Equal(t, "complete", addSharePositions(time.UnixMilli(99), groups, topics, answer), false)
	commits := []activity.Commit{{Topic: "jobs", Offset: 15, Advanced: 99}, {Topic: "old", Partition: 4, Offset: 7}}
	assert.Equal(t, "the groups", groups, []activity.Group{{ID: "unknown"}, {ID: "workers", Left: []string{"old"}, Commits: commits}})
}
