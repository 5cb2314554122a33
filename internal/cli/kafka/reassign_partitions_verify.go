// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/reassign"
)

// doVerify says how far what the file asks for is, and takes the throttles
// away once nothing moves any more.
func (t *reassignTool) doVerify(ctx context.Context, raw []byte) error {
	a, err := reassign.ParsePlan(raw)
	if err != nil {
		return err
	}
	moves, err := t.ongoing(ctx, nil)
	if err != nil {
		return err
	}
	topics, err := t.describe(ctx, a.List)
	if err != nil {
		return err
	}
	t.env.println("Status of partition reassignment:")
	for _, tp := range client.SortedPartitions(a.Replicas) {
		var have []int32 // none where there is no such partition
		if p, ok := topics[tp.Topic].Partitions[tp.Partition]; ok {
			have = p.Replicas
		}
		_, moving := moves[tp]
		switch {
		case moving:
			t.env.printf("Reassignment of partition %s is still in progress.\n", tp)
		case slices.Equal(have, a.Replicas[tp]):
			t.env.printf("Reassignment of partition %s is completed.\n", tp)
		default:
			t.env.printf("There is no active reassignment of partition %s, but replica set is %s rather than %s.\n", tp, java.CommaList(have), java.CommaList(a.Replicas[tp]))
		}
	}
	moving, err := t.verifyDirs(ctx, a)
	if err != nil || moving || len(moves) > 0 || t.keepThrottles.Given {
		return err
	}
	return t.clearThrottles(ctx, a)
}

// describe looks topics up; those that are unknown carry an error.
func (t *reassignTool) describe(ctx context.Context, list []client.TopicPartition) (kadm.TopicDetails, error) {
	if len(list) == 0 {
		return nil, nil
	}
	topics, err := t.adm.ListTopicsWithInternal(ctx, client.TopicsOf(list)...)
	if err != nil {
		return nil, java.Exception(client.RequestError(err, "describeTopics"))
	}
	for _, d := range topics {
		if d.Err != nil && !errors.Is(d.Err, kerr.UnknownTopicOrPartition) {
			return nil, java.Exception(client.WithMessage(d.Err, nil))
		}
	}
	return topics, nil
}

// verifyDirs prints how far moves between directories are, an empty line where
// none was asked for, and tells whether any is under way.
func (t *reassignTool) verifyDirs(ctx context.Context, a reassign.Plan) (moving bool, err error) {
	states, err := t.dirStates(ctx, reassign.SortedReplicas(a.Dirs))
	if err != nil {
		return false, err
	}
	var lines []string
	for _, r := range reassign.SortedReplicas(a.Dirs) {
		s, there := states[r]
		target := a.Dirs[r]
		switch {
		case !there:
			lines = append(lines, fmt.Sprintf("Partition %s is not found in any live log dir on broker %d. There is likely an offline log directory on the broker.", r.TopicPartition, r.Broker))
		case s.Future == "" && s.Current == target:
			lines = append(lines, fmt.Sprintf("Reassignment of replica %s completed successfully.", r))
		case s.Future == "":
			lines = append(lines, fmt.Sprintf("Partition %s on broker %d is not being moved from log dir %s to %s.", r.TopicPartition, r.Broker, s.Current, target))
		case s.Future == target:
			moving = true
			lines = append(lines, fmt.Sprintf("Reassignment of replica %s is still in progress.", r))
		default:
			moving = true
			lines = append(lines, fmt.Sprintf("Partition %s on broker %d is being moved to log dir %s instead of %s.", r.TopicPartition, r.Broker, s.Future, target))
		}
	}
	t.env.println(strings.Join(lines, "\n"))
	return moving, nil
}
