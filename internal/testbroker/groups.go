// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/plural"
	"gregor/internal/client/admin"
	"gregor/internal/client/topics"
)

// describeGroup returns a group with its offsets. The group's type is empty, and the error an observation, if it does not exist.
func (cl *helperClient) describeGroup(ctx context.Context, id string) (*admin.Group, error) {
	g, err := admin.GroupWithLag(ctx, cl.Client, id)
	if err != nil || g.Type != "" {
		return g, err
	}
	ids, err := cl.groupIDs(ctx)
	if err != nil {
		return g, err
	}
	return g, saw("there is no group %q; %s", id, listed("groups", ids))
}

// requireGroup is describeGroup for a helper that does not wait for the group.
func (cl *helperClient) requireGroup(ctx context.Context, id string) (*admin.Group, error) {
	g, err := cl.describeGroup(ctx, id)
	if _, isMissing := errors.AsType[*observation](err); isMissing {
		return nil, finalError{err}
	}
	return g, err
}

func (cl *helperClient) groupIDs(ctx context.Context) (ids []string, _ error) {
	groups, err := admin.ListGroups(ctx, cl.Client, nil, nil)
	for _, g := range groups {
		ids = append(ids, g.Group)
	}
	return admin.SortedSet(ids), err
}

func describeState(g *admin.Group) string {
	return fmt.Sprintf("the group is %s with %s", g.State, plural.Count(len(g.Members), "member"))
}

// WaitForGroup waits until a group is stable with at least the given number of members, and they have their partitions.
func (c *Cluster) WaitForGroup(ctx context.Context, id string, members int) error {
	awaited := fmt.Sprintf("group %s to have %s with partitions", id, plural.Count(members, "member"))
	return c.until(ctx, awaited, func(ctx context.Context, cl *helperClient) error {
		g, err := cl.describeGroup(ctx, id)
		if err != nil {
			return err
		}
		if err := checkAssigned(g, members); err != nil || g.Type != admin.ClassicGroup || g.Protocol != "consumer" {
			return err
		}

		described, err := (&kmsg.DescribeGroupsRequest{Groups: []string{id}}).RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		if len(described.Groups) != 1 || described.Groups[0].State != "Stable" {
			return saw("the group has begun to rebalance")
		}
		return checkHandedOver(g, described.Groups[0].Members)
	})
}

// checkHandedOver notices the pause between the two rounds of a cooperative rebalance, in which a classic group is stable. The first
// round has then taken partitions from members that joined with them, and has given these to nobody. It would be wrong to ask for an
// owner of every partition, because an assignor may leave some out, and a member may learn of a new topic only minutes later.
func checkHandedOver(g *admin.Group, members []kmsg.DescribeGroupsResponseGroupMember) error {
	var owned, assigned kadm.TopicsSet
	for _, m := range members {
		var subscription kmsg.ConsumerMemberMetadata
		var assignment kmsg.ConsumerMemberAssignment
		// A member whose data cannot be read does not cooperate.
		_, _ = subscription.ReadFrom(m.ProtocolMetadata), assignment.ReadFrom(m.MemberAssignment)
		for _, t := range subscription.OwnedPartitions {
			owned.Add(t.Topic, t.Partitions...)
		}
		for _, t := range assignment.Topics {
			assigned.Add(t.Topic, t.Partitions...)
		}
	}

	for _, p := range g.Partitions {
		isRevoked := owned.Lookup(p.Topic, p.Partition) && !assigned.Lookup(p.Topic, p.Partition)
		if isRevoked && !slices.Contains(g.Left, p.Topic) {
			return saw("%s, but a cooperative rebalance has yet to give %s-%d its new owner", describeState(g), p.Topic, p.Partition)
		}
	}
	return nil
}

func checkAssigned(g *admin.Group, members int) error {
	if g.State != "Stable" || len(g.Members) < members {
		return saw("%s", describeState(g))
	}

	hasPartition := false
	for _, p := range g.Partitions {
		hasPartition = hasPartition || len(p.Owners) > 0
		// A share group begins at the end that it finds at its first fetch, and would miss a record that is written before.
		if g.Type == admin.ShareGroup && len(p.Owners) > 0 && p.Committed < 0 {
			return saw("%s, and has not fetched from %s-%d yet", describeState(g), p.Topic, p.Partition)
		}
	}
	if !hasPartition {
		return saw("%s, but has no partition; its topics may not exist", describeState(g))
	}
	return nil
}

// WaitUntilConsumed waits until a group has committed an offset for a topic, and no record lies at or after its offsets. It reads
// the log there instead of comparing offsets, because markers and aborted records can leave a finished group below the end.
func (c *Cluster) WaitUntilConsumed(ctx context.Context, id, topic string) error {
	return c.until(ctx, fmt.Sprintf("group %s to consume topic %s", id, topic), func(ctx context.Context, cl *helperClient) error {
		if _, err := cl.describeTopic(ctx, topic); err != nil {
			return err
		}
		g, err := cl.describeGroup(ctx, id)
		if err != nil {
			return err
		}
		unread, err := cl.unread(ctx, g, topic)
		if err != nil || len(unread) == 0 {
			return err
		}
		return saw("%s; %s", describeState(g), strings.Join(unread, "; "))
	})
}

var errHasRecord = errors.New("the partition has a record")

// unread says what a group has yet to consume of a topic.
func (cl *helperClient) unread(ctx context.Context, g *admin.Group, topic string) ([]string, error) {
	partitions := slices.DeleteFunc(slices.Clone(g.Partitions), func(p admin.PartitionLag) bool { return p.Topic != topic })
	next := map[int32]int64{}
	for _, p := range partitions {
		if p.End < 0 {
			return []string{fmt.Sprintf("the leader of partition %d does not respond", p.Partition)}, nil
		}
		if p.Committed > p.End { // The group would skip the records up to its offset, also those that are written later.
			return []string{fmt.Sprintf("its offset %d of partition %d is beyond the end of the log at %d", p.Committed, p.Partition, p.End)}, nil
		}
		if p.Committed >= 0 {
			next[p.Partition] = p.Committed
		}
	}
	if len(next) == 0 {
		return []string{"it has committed no offset for the topic"}, nil
	}

	// An open transaction can still commit, and can hide committed records behind it.
	held, err := cl.openTransactions(ctx, topic)
	if err != nil || len(held) > 0 {
		return held, err
	}
	var first *kgo.Record
	err = topics.ScanStable(ctx, cl.Client, topic, next, func(records []*kgo.Record) error {
		first = records[0]
		return errHasRecord
	})
	if !errors.Is(err, errHasRecord) {
		return nil, err
	}
	const text = "its lag is %s, and the first record that it has not committed is at offset %d of partition %d"
	return []string{fmt.Sprintf(text, totalLag(partitions), first.Offset, first.Partition)}, nil
}

// totalLag says whether the sum lacks a partition, such as one without a committed offset.
func totalLag(partitions []admin.PartitionLag) string {
	sum := (&admin.Group{Partitions: partitions}).Lag()
	if slices.ContainsFunc(partitions, func(p admin.PartitionLag) bool { return p.Lag < 0 }) {
		return fmt.Sprintf("at least %d", sum)
	}
	return fmt.Sprint(sum)
}

// Offset is the position of a group in a partition.
type Offset struct {
	Topic     string
	Partition int32
	// Committed is the offset of the group's next record, and End that of the log's next record. Committed and Lag are -1 if the
	// group has committed nothing for the partition.
	Committed, End, Lag int64
}

// Offsets returns a group's positions in the topics that it subscribes to or has offsets of, ordered by topic and partition.
func (c *Cluster) Offsets(ctx context.Context, id string) (offsets []Offset, _ error) {
	err := c.until(ctx, "the offsets of group "+id, func(ctx context.Context, cl *helperClient) error {
		// A commit is acknowledged before its markers are written, and a test that has just committed must see its offsets.
		if err := cl.checkNoTransactionEnds(ctx); err != nil {
			return err
		}
		g, err := cl.requireGroup(ctx, id)
		if err != nil {
			return err
		}

		offsets = nil
		for _, p := range g.Partitions {
			if p.End < 0 {
				return saw("the leader of %s-%d does not respond", p.Topic, p.Partition)
			}
			if p.Committed < 0 {
				p.Lag = -1
			}
			offsets = append(offsets, Offset{Topic: p.Topic, Partition: p.Partition, Committed: p.Committed, End: p.End, Lag: p.Lag})
		}
		return nil
	})
	return offsets, err
}

// Expel removes all members from a group, as if their sessions had expired, and returns their number.
func (c *Cluster) Expel(ctx context.Context, id string) (int, error) {
	var g *admin.Group // A later attempt must not find the members that have joined again.
	err := c.until(ctx, "the removal of the members of group "+id, func(ctx context.Context, cl *helperClient) error {
		if g == nil {
			found, err := cl.requireGroup(ctx, id)
			if err != nil {
				return err
			}
			g = found
		}

		for _, m := range g.Members {
			if err := admin.RemoveMember(ctx, cl.Client, g, m); err != nil {
				return finalUnlessRetriable(refused("remove member "+m.ID, err))
			}
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	c.history.note(fmt.Sprintf("group %s: expelled %s", id, plural.Count(len(g.Members), "member")))
	return len(g.Members), nil
}
