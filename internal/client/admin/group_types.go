// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// This file has the request for each type of group, and converts its response to a Group.

func describeClassicGroups(ctx context.Context, cl *kgo.Client, ids []string) ([]*Group, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = ids
	var groups []*Group
	for _, shard := range cl.RequestSharded(ctx, req) {
		// The search for the coordinators is refused first. A shard has all groups with the same error.
		if asked, ok := shard.Req.(*kmsg.DescribeGroupsRequest); ok && errors.Is(shard.Err, kerr.GroupAuthorizationFailed) {
			for _, id := range asked.Groups {
				groups = append(groups, &Group{ID: id, Err: shard.Err})
			}
			continue
		}
		if shard.Err != nil {
			return nil, shard.Err
		}
		for _, described := range shard.Resp.(*kmsg.DescribeGroupsResponse).Groups {
			groups = append(groups, classicGroup(described, shard.Meta))
		}
	}
	return groups, nil
}

func classicGroup(d kmsg.DescribeGroupsResponseGroup, coordinator kadm.BrokerDetail) *Group {
	g := &Group{
		ID: d.Group, Type: ClassicGroup, State: d.State, Protocol: d.ProtocolType, Assignor: d.Protocol,
		Coordinator: coordinator, Err: client.CodeError(d.ErrorCode, d.ErrorMessage),
	}
	for _, m := range d.Members {
		member := Member{ID: m.MemberID, InstanceID: m.InstanceID, Client: m.ClientID, Host: m.ClientHost}
		if d.ProtocolType == "consumer" {
			// Both are empty during a rebalance. The topics come first in every version, so what was read
			// before an error is of use.
			var subscription kmsg.ConsumerMemberMetadata
			var assignment kmsg.ConsumerMemberAssignment
			_ = subscription.ReadFrom(m.ProtocolMetadata)
			_ = assignment.ReadFrom(m.MemberAssignment)
			g.Subscribed = append(g.Subscribed, subscription.Topics...)
			for _, t := range assignment.Topics {
				member.Assigned.Add(t.Topic, t.Partitions...)
			}
		}
		g.Members = append(g.Members, member)
	}
	g.Subscribed = SortedSet(g.Subscribed)
	return g
}

func describeConsumerGroups(ctx context.Context, cl *kgo.Client, ids []string) ([]*Group, error) {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = ids
	var groups []*Group
	for _, shard := range cl.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return nil, shard.Err
		}
		for _, described := range shard.Resp.(*kmsg.ConsumerGroupDescribeResponse).Groups {
			groups = append(groups, consumerGroup(described, shard.Meta))
		}
	}
	return groups, nil
}

// memberProtocols names the member types of ConsumerGroupDescribe.
var memberProtocols = map[int8]string{0: ClassicGroup, 1: ConsumerGroup}

func consumerGroup(d kmsg.ConsumerGroupDescribeResponseGroup, coordinator kadm.BrokerDetail) *Group {
	g := &Group{
		ID: d.Group, Type: ConsumerGroup, State: d.State, Protocol: "consumer", Assignor: d.AssignorName,
		Epoch: d.Epoch, TargetEpoch: d.AssignmentEpoch,
		Coordinator: coordinator, Err: client.CodeError(d.ErrorCode, d.ErrorMessage),
	}
	for _, m := range d.Members {
		member := Member{
			ID: m.MemberID, InstanceID: m.InstanceID, Client: m.ClientID, Host: m.ClientHost,
			Epoch: m.MemberEpoch, Protocol: memberProtocols[m.MemberType],
		}
		for _, t := range m.Assignment.TopicPartitions {
			member.Assigned.Add(t.Topic, t.Partitions...)
		}
		for _, t := range m.TargetAssignment.TopicPartitions {
			member.Target.Add(t.Topic, t.Partitions...)
		}
		g.Members = append(g.Members, member)
		g.Subscribed = append(g.Subscribed, m.SubscribedTopics...)
	}
	return g
}

// describeShareGroups does not use kadm, which fails as a whole if one group is hidden.
func describeShareGroups(ctx context.Context, cl *kgo.Client, ids []string) ([]*Group, error) {
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs = ids
	var groups []*Group
	for _, shard := range cl.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return nil, shard.Err
		}
		for _, described := range shard.Resp.(*kmsg.ShareGroupDescribeResponse).Groups {
			groups = append(groups, shareGroup(described))
		}
	}
	return groups, nil
}

func shareGroup(d kmsg.ShareGroupDescribeResponseGroup) *Group {
	g := &Group{ID: d.GroupID, Type: ShareGroup, State: d.GroupState, Protocol: ShareGroup}
	g.Err = client.CodeError(d.ErrorCode, d.ErrorMessage)
	for _, m := range d.Members {
		member := Member{ID: m.MemberID, Client: m.ClientID, Host: m.ClientHost}
		for _, t := range m.Assignment.TopicPartitions {
			member.Assigned.Add(t.Topic, t.Partitions...)
		}
		g.Members = append(g.Members, member)
	}
	return g
}

func describeStreamsGroups(ctx context.Context, cl *kgo.Client, ids []string) ([]*Group, error) {
	var groups []*Group
	for _, id := range ids {
		req := kmsg.NewPtrStreamsGroupDescribeRequest()
		req.Groups = []string{id}
		resp, err := AskCoordinator(ctx, cl, id, req)
		if err != nil {
			return nil, err
		}
		for _, described := range resp.(*kmsg.StreamsGroupDescribeResponse).Groups {
			groups = append(groups, streamsGroup(described))
		}
	}
	return groups, nil
}

// streamsGroup gives each member the source partitions of its active tasks.
func streamsGroup(d kmsg.StreamsGroupDescribeResponseGroup) *Group {
	g := &Group{ID: d.Group, Type: StreamsGroup, State: d.State, Protocol: StreamsGroup, Err: client.CodeError(d.ErrorCode, d.ErrorMessage)}
	sources := map[string][]string{}
	if d.Topology != nil {
		for _, s := range d.Topology.Subtopologies {
			topics := slices.Clone(s.SourceTopics)
			for _, t := range s.RepartitionSourceTopics {
				topics = append(topics, t.Topic)
			}
			sources[s.SubtopologyID] = topics
			g.Subscribed = append(g.Subscribed, topics...)
		}
	}
	for _, m := range d.Members {
		member := Member{ID: m.MemberID, Client: m.ClientID, Host: m.ClientHost}
		for _, tasks := range m.Assignment.ActiveTasks {
			for _, topic := range sources[tasks.SubtopologyID] {
				member.Assigned.Add(topic, tasks.Partitions...)
			}
		}
		g.Members = append(g.Members, member)
	}
	return g
}
