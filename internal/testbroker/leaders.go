// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/plural"
)

// Await waits until the running nodes all see each other, every partition has a leader, and all replicas on running nodes are in sync.
// The nodes must also know the given topics.
func (c *Cluster) Await(ctx context.Context, topics ...string) error {
	if len(c.reachable()) == 0 {
		return nil
	}
	return c.until(ctx, "the cluster to be whole", func(ctx context.Context, cl *helperClient) error {
		return cl.checkEachNode(ctx, func(m *kmsg.MetadataResponse) string {
			for _, name := range topics {
				if findTopic(m, name) == nil {
					return fmt.Sprintf("there is no topic %q", name)
				}
			}
			return c.lacks(m, (*Node).Running, true)
		})
	})
}

// AwaitReachable is Await for a cluster in which some nodes stay down or paused. It leaves out the partitions that need those nodes.
func (c *Cluster) AwaitReachable(ctx context.Context) error {
	return c.until(ctx, "the replicas to be in sync", func(ctx context.Context, cl *helperClient) error {
		return cl.checkEachNode(ctx, func(m *kmsg.MetadataResponse) string { return c.lacks(m, (*Node).Reachable, false) })
	})
}

// lacks says which of the expected nodes is not in the metadata or not in sync, or returns "". Unless needsAllLeaders is set,
// a partition with a replica on another node may be without a leader, and its followers are then not judged.
func (c *Cluster) lacks(m *kmsg.MetadataResponse, expected func(*Node) bool, needsAllLeaders bool) string {
	for _, n := range c.nodes {
		if expected(n) && !slices.ContainsFunc(m.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == n.id }) {
			return fmt.Sprintf("node %d has not joined", n.id)
		}
	}

	isAbsent := func(id int32) bool { return !c.is(id, expected) }
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			if !needsAllLeaders && isAbsent(p.Leader) && slices.ContainsFunc(p.Replicas, isAbsent) {
				continue
			}
			isBehind := func(id int32) bool { return !isAbsent(id) && !slices.Contains(p.ISR, id) }
			if p.Leader < 1 || slices.ContainsFunc(p.Replicas, isBehind) {
				return describePartition(*t.Topic, p)
			}
		}
	}
	return ""
}

// Leader waits until all reachable nodes name the same leader of a partition, and that leader is in the given state.
func (c *Cluster) Leader(ctx context.Context, topic string, partition int32, state func(*Node) bool) (*Node, error) {
	var leader int32
	err := c.until(ctx, fmt.Sprintf("a leader of %s-%d", topic, partition), func(ctx context.Context, cl *helperClient) error {
		leader = 0
		return cl.checkEachNode(ctx, func(m *kmsg.MetadataResponse) string {
			p := findPartition(m, topic, partition)
			if p == nil {
				return "there is no such partition"
			}
			if !c.is(p.Leader, state) || (leader != 0 && p.Leader != leader) {
				return describePartition(topic, *p)
			}
			leader = p.Leader
			return ""
		})
	})
	if err != nil {
		return nil, err
	}
	return c.Node(leader)
}

// MoveLeader makes the node with the id target the leader of a partition, and gives it the leader's replica if it has none.
// With the target 0, it chooses a node other than the leader. The new leader is also the preferred one, so it stays.
func (c *Cluster) MoveLeader(ctx context.Context, topic string, partition, target int32) (*Node, error) {
	if len(c.nodes) == 1 {
		return nil, Invalidf("a leader can move only in a cluster of several nodes")
	}
	if target != 0 {
		if _, err := c.Node(target); err != nil {
			return nil, err
		}
	}

	var replicas []int32
	isAssigned := false
	err := c.until(ctx, fmt.Sprintf("the leader of %s-%d to move", topic, partition), func(ctx context.Context, cl *helperClient) error {
		if replicas == nil {
			p, err := cl.requirePartition(ctx, topic, partition)
			if err != nil {
				return err
			}
			if replicas, err = c.replicasLedBy(target, *p); err != nil {
				return finalError{err}
			}
		}
		if !isAssigned {
			if err := cl.assign(ctx, topic, partition, replicas); err != nil {
				return err
			}
			isAssigned = true
		}
		return cl.elect(ctx, topic, partition, replicas[0])
	})
	if err != nil {
		return nil, err
	}
	return c.Node(replicas[0])
}

func (cl *helperClient) requirePartition(ctx context.Context, topic string, index int32) (*kmsg.MetadataResponseTopicPartition, error) {
	t, err := cl.requireTopic(ctx, topic)
	if err != nil {
		return nil, err
	}
	for _, p := range t.Partitions {
		if p.Partition == index {
			return &p, nil
		}
	}
	return nil, finalError{noSuchPartition(topic, index, len(t.Partitions))}
}

func noSuchPartition(topic string, index int32, partitions int) error {
	return Invalidf("topic %s has no partition %d: it has %s, counted from 0", topic, index, plural.Count(partitions, "partition"))
}

// replicasLedBy returns the replicas of a partition with the target first.
func (c *Cluster) replicasLedBy(target int32, p kmsg.MetadataResponseTopicPartition) ([]int32, error) {
	candidates := []int32{target}
	if target == 0 {
		candidates = slices.Concat(p.ISR, p.Replicas)
		for _, n := range c.nodes {
			candidates = append(candidates, n.id)
		}
		candidates = slices.DeleteFunc(candidates, func(id int32) bool { return id == p.Leader })
	}
	i := slices.IndexFunc(candidates, func(id int32) bool { return c.is(id, (*Node).Reachable) })
	if i < 0 {
		return nil, errors.New("the leader cannot move to a node that is down or paused")
	}

	target = candidates[i]
	replaced := max(slices.Index(p.Replicas, p.Leader), 0)
	if at := slices.Index(p.Replicas, target); at >= 0 {
		replaced = at
	}
	return slices.Concat([]int32{target}, p.Replicas[:replaced], p.Replicas[replaced+1:]), nil
}

func (cl *helperClient) assign(ctx context.Context, topic string, partition int32, replicas []int32) error {
	var req kadm.AlterPartitionAssignmentsReq
	req.Assign(topic, partition, replicas)
	resp, err := cl.admin.AlterPartitionAssignments(ctx, req)
	if err != nil {
		return err
	}
	return finalUnlessRetriable(refused("reorder the replicas", resp.Error()))
}

// elect asks for the preferred leader, and returns nil once all reachable nodes name it.
func (cl *helperClient) elect(ctx context.Context, topic string, partition, leader int32) error {
	// The result for the partition is of no use: an election fails while the replica catches up, and when it has already happened.
	if _, err := cl.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {partition: {}}}); err != nil {
		return err
	}
	return cl.checkEachNode(ctx, func(m *kmsg.MetadataResponse) string {
		switch p := findPartition(m, topic, partition); {
		case p == nil:
			return "there is no such partition"
		case p.Leader != leader:
			return describePartition(topic, *p)
		}
		return ""
	})
}
