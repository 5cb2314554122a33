// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// ShareGroup is the Type of share groups.
const ShareGroup = "share"

// Group is a group of any type.
type Group struct {
	ID, State, Protocol string
	Type                string // "": there is no such group
	Members             []Member
	Subscribed          []string
	Partitions          []PartitionLag // set by addLags
	Err                 error          // why it is incomplete
}

// Member is a member of a group.
type Member struct {
	ID, Client, Host string
	Assigned         kadm.TopicsSet
}

// Rebalancing tells whether a group in this state is in a rebalance.
func Rebalancing(state string) bool {
	return slices.Contains([]string{"PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"}, state)
}

// groupDescribers has a request for each type of group. Groups of other types are not found by it.
var groupDescribers = []struct {
	key      kmsg.Key
	describe func(context.Context, *kgo.Client, []string) ([]Group, error)
}{
	{kmsg.DescribeGroups, describeClassicGroups},
	{kmsg.ConsumerGroupDescribe, describeConsumerGroups},
	{kmsg.ShareGroupDescribe, describeShareGroups},
	{kmsg.StreamsGroupDescribe, describeStreamsGroups},
}

// DescribeGroups returns those of the groups that exist, in the order of their ids.
func DescribeGroups(ctx context.Context, cl *kgo.Client, ids []string) ([]*Group, error) {
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	var all []*Group
	for _, d := range groupDescribers {
		served := slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == int16(d.key) })
		if len(ids) == 0 || !served {
			continue
		}
		views, err := d.describe(ctx, cl, ids)
		if err != nil {
			return nil, err
		}
		ids = nil
		for _, g := range views {
			if errors.Is(g.Err, kerr.GroupIDNotFound) || errors.Is(g.Err, kerr.UnsupportedVersion) || g.State == "Dead" {
				ids = append(ids, g.ID)
			} else {
				all = append(all, &g)
			}
		}
	}
	slices.SortFunc(all, func(a, b *Group) int { return cmp.Compare(a.ID, b.ID) })
	return all, nil
}

func describeClassicGroups(ctx context.Context, cl *kgo.Client, ids []string) (views []Group, err error) {
	described, err := kadm.NewClient(cl).DescribeGroups(ctx, ids...)
	for id, d := range described {
		g := Group{ID: id, Type: "classic", State: d.State, Protocol: d.ProtocolType, Subscribed: d.JoinTopics(), Err: d.Err}
		for _, m := range d.Members {
			member := Member{ID: m.MemberID, Client: m.ClientID, Host: m.ClientHost}
			if a, ok := m.Assigned.AsConsumer(); ok {
				for _, t := range a.Topics {
					member.Assigned.Add(t.Topic, t.Partitions...)
				}
			}
			g.Members = append(g.Members, member)
		}
		views = append(views, g)
	}
	return views, err
}

func describeConsumerGroups(ctx context.Context, cl *kgo.Client, ids []string) (views []Group, err error) {
	described, err := kadm.NewClient(cl).DescribeConsumerGroups(ctx, ids...)
	for id, d := range described {
		g := Group{ID: id, Type: "consumer", State: d.State, Protocol: "consumer", Err: d.Err}
		for _, m := range d.Members {
			g.Members = append(g.Members, Member{m.MemberID, m.ClientID, m.ClientHost, m.Assignment})
			g.Subscribed = append(g.Subscribed, m.SubscribedTopics...)
		}
		views = append(views, g)
	}
	return views, err
}

func describeShareGroups(ctx context.Context, cl *kgo.Client, ids []string) (views []Group, err error) {
	described, err := kadm.NewClient(cl).DescribeShareGroups(ctx, ids...)
	for id, d := range described {
		g := Group{ID: id, Type: ShareGroup, State: d.GroupState, Protocol: ShareGroup, Err: d.Err}
		for _, m := range d.Members {
			g.Members = append(g.Members, Member{m.MemberID, m.ClientID, m.ClientHost, m.Assignment})
		}
		views = append(views, g)
	}
	return views, err
}

func describeStreamsGroups(ctx context.Context, cl *kgo.Client, ids []string) (views []Group, err error) {
	for _, id := range ids {
		req := kmsg.NewPtrStreamsGroupDescribeRequest()
		req.Groups = []string{id}
		resp, err := AskCoordinator(ctx, cl, id, req)
		if err != nil {
			return nil, err
		}
		for _, d := range resp.(*kmsg.StreamsGroupDescribeResponse).Groups {
			views = append(views, streamsGroupView(d))
		}
	}
	return views, nil
}

// streamsGroupView gives each member the source partitions of its active tasks.
func streamsGroupView(d kmsg.StreamsGroupDescribeResponseGroup) Group {
	g := Group{ID: d.Group, Type: "streams", State: d.State, Protocol: "streams", Err: client.CodeError(d.ErrorCode, d.ErrorMessage)}
	sources := map[string][]string{}
	if d.Topology != nil {
		for _, s := range d.Topology.Subtopologies {
			topics := slices.Clone(s.SourceTopics)
			for _, t := range s.RepartitionSourceTopics {
				topics = append(topics, t.Topic)
			}
			sources[s.SubtopologyID], g.Subscribed = topics, append(g.Subscribed, topics...)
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

// AskCoordinator sends a request, with all its tagged fields, to the coordinator of a group.
func AskCoordinator(ctx context.Context, cl *kgo.Client, group string, req kmsg.Request) (kmsg.Response, error) {
	found := kadm.NewClient(cl).FindGroupCoordinators(ctx, group)[group]
	if found.Err != nil {
		return nil, found.Err
	}
	return cl.Broker(int(found.NodeID)).RetriableRequest(ctx, req)
}

// CheckShare returns an error if the group exists and is not a share group.
func (g *Group) CheckShare() error {
	if g.Type != "" && g.Type != ShareGroup {
		return fmt.Errorf("%s is a %s group, not a share group", g.ID, g.Type)
	}
	return nil
}
