// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// The types of groups.
const (
	ClassicGroup  = "classic"
	ConsumerGroup = "consumer"
	ShareGroup    = "share"
	StreamsGroup  = "streams"
)

// Group is a group of any type.
type Group struct {
	ID, State  string
	Type       string // "": there is no such group
	Protocol   string // the protocol type, such as "consumer" or "connect"; "" if the group only commits offsets
	Members    []Member
	Subscribed []string
	Partitions []PartitionLag // set by GroupsWithLag
	Left       []string       // set by GroupsWithLag: topics with offsets, to which no member subscribes
	Err        error          // why it is incomplete
	Hidden     bool           // set by GroupsWithLag: the user may not describe it, so only ID and Err are set

	// These are set for classic groups and consumer groups.
	Assignor    string
	Coordinator kadm.BrokerDetail

	// These are set for consumer groups.
	Epoch, TargetEpoch int32
}

// Member is a member of a group.
type Member struct {
	ID, Client, Host string
	InstanceID       *string // nil unless it is a static member
	Assigned         kadm.TopicsSet

	// These are set in consumer groups.
	Epoch    int32
	Target   kadm.TopicsSet
	Protocol string // ClassicGroup or ConsumerGroup, which differ during a migration; "" if the broker does not tell
}

// Missing reports whether the coordinator has no such group of the type that was asked for.
// Brokers before Kafka 4.0 describe such a group as dead.
func (g *Group) Missing() bool {
	return errors.Is(g.Err, kerr.GroupIDNotFound) || errors.Is(g.Err, kerr.UnsupportedVersion) || g.State == "Dead"
}

// Rebalancing tells whether a group in this state is in a rebalance.
func Rebalancing(state string) bool {
	return slices.Contains([]string{"PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"}, state)
}

// groupDescribers has a request for each type of group. A request does not find groups of other types.
var groupDescribers = []struct {
	key      kmsg.Key
	describe func(context.Context, *kgo.Client, []string) ([]*Group, error)
}{
	{kmsg.DescribeGroups, describeClassicGroups},
	{kmsg.ConsumerGroupDescribe, describeConsumerGroups},
	{kmsg.ShareGroupDescribe, describeShareGroups},
	{kmsg.StreamsGroupDescribe, describeStreamsGroups},
}

// DescribeGroups returns those of the groups that exist, in the order of their ids and with sorted members.
// It fails if the user may not describe one of them.
func DescribeGroups(ctx context.Context, cl *kgo.Client, ids []string) ([]*Group, error) {
	found, hidden, err := describeVisibleGroups(ctx, cl, ids)
	if len(hidden) > 0 {
		return nil, hidden[0].Err
	}
	return found, err
}

// describeVisibleGroups is DescribeGroups that returns the hidden groups apart, with nothing but their ids and errors.
func describeVisibleGroups(ctx context.Context, cl *kgo.Client, ids []string) (found, hidden []*Group, _ error) {
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, cl)
	if err != nil {
		return nil, nil, err
	}
	served := map[kmsg.Key]bool{}
	for _, api := range versions.ApiKeys {
		served[kmsg.Key(api.ApiKey)] = true
	}
	for _, d := range groupDescribers {
		if len(ids) == 0 || !served[d.key] {
			continue
		}
		groups, err := d.describe(ctx, cl, ids)
		if err != nil {
			return nil, nil, err
		}
		ids = nil
		for _, g := range groups {
			switch {
			case errors.Is(g.Err, kerr.GroupAuthorizationFailed), errors.Is(g.Err, kerr.TopicAuthorizationFailed):
				hidden = append(hidden, &Group{ID: g.ID, Err: g.Err, Hidden: true})
			case g.Missing():
				ids = append(ids, g.ID)
			default:
				g.SortMembers()
				found = append(found, g)
			}
		}
	}
	sortGroups(found)
	return found, hidden, nil
}

// DescribeConsumerGroups returns one Group for each id, in the order of the ids, as Java's admin client does:
// it asks for a consumer group first, and then for a classic one. The caller checks Missing and Err of each.
// The members are in the coordinator's order.
func DescribeConsumerGroups(ctx context.Context, cl *kgo.Client, ids []string) ([]*Group, error) {
	ids = SortedSet(ids)
	if len(ids) == 0 {
		return nil, nil
	}
	groups, err := describeConsumerGroups(ctx, cl, ids)
	if IsUnsupported(err) {
		groups = nil
	} else if err != nil {
		return nil, err
	}
	var described []*Group
	whyMissing := map[string]error{}
	for _, g := range groups {
		if g.Missing() {
			whyMissing[g.ID] = g.Err
		} else {
			described = append(described, g)
		}
	}
	if len(groups) > 0 {
		ids = slices.Sorted(maps.Keys(whyMissing))
	}
	classic, err := describeClassicGroups(ctx, cl, ids)
	if err != nil {
		return nil, err
	}
	for _, g := range classic {
		// The first response has the better message: it says that the group is of another type, if it is.
		if errors.Is(g.Err, kerr.GroupIDNotFound) && errors.Is(whyMissing[g.ID], kerr.GroupIDNotFound) {
			g.Err = whyMissing[g.ID]
		}
	}
	described = append(described, classic...)
	sortGroups(described)
	return described, nil
}

func sortGroups(groups []*Group) {
	slices.SortFunc(groups, func(a, b *Group) int { return cmp.Compare(a.ID, b.ID) })
}

// SortMembers puts static members first, by their instance ids, and then the others, by their member ids.
func (g *Group) SortMembers() {
	slices.SortFunc(g.Members, func(a, b Member) int {
		switch {
		case a.InstanceID != nil && b.InstanceID != nil:
			return cmp.Compare(*a.InstanceID, *b.InstanceID)
		case a.InstanceID != nil:
			return -1
		case b.InstanceID != nil:
			return 1
		}
		return cmp.Compare(a.ID, b.ID)
	})
}

// ListGroups asks all brokers for their groups in the given states and of the given types; nil stands for all.
// It fails if one broker does, because the list would be incomplete.
func ListGroups(ctx context.Context, cl *kgo.Client, states, types []string) ([]kmsg.ListGroupsResponseGroup, error) {
	req := kmsg.NewPtrListGroupsRequest()
	req.StatesFilter = states
	req.TypesFilter = types
	var groups []kmsg.ListGroupsResponseGroup
	seen := map[string]bool{} // Two brokers list a group while its coordinator moves.
	for _, shard := range cl.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return nil, shard.Err
		}
		resp := shard.Resp.(*kmsg.ListGroupsResponse)
		if err := client.CodeError(resp.ErrorCode, nil); err != nil {
			return nil, err
		}
		for _, g := range resp.Groups {
			if !seen[g.Group] {
				seen[g.Group] = true
				groups = append(groups, g)
			}
		}
	}
	return groups, nil
}

// CheckShare returns an error if the group exists and is not a share group.
func (g *Group) CheckShare() error {
	if g.Type != "" && g.Type != ShareGroup {
		return fmt.Errorf("%s is a %s group, not a share group", g.ID, g.Type)
	}
	return nil
}

// IdleMembers returns the members without a partition. There are none during a rebalance, nor in groups whose members
// may have other work or share partitions, such as those of Connect and Kafka Streams.
func (g *Group) IdleMembers() (idle []Member) {
	consumes := g.Protocol == "consumer" && g.Assignor != "stream"
	if !consumes || g.State != "Stable" {
		return nil
	}
	for _, m := range g.Members {
		assigned := 0
		for _, partitions := range m.Assigned {
			assigned += len(partitions)
		}
		if assigned == 0 {
			idle = append(idle, m)
		}
	}
	return idle
}

// IdleMembersNote points out the IdleMembers in a sentence without a full stop. It is empty if there are none.
func (g *Group) IdleMembersNote() string {
	idle := len(g.IdleMembers())
	switch {
	case idle == 0:
		return ""
	case idle == len(g.Members):
		return "no member has a partition: check that the subscribed topics exist, and that the members may describe them"
	case idle == 1:
		return fmt.Sprintf("1 of %d members has no partition and is idle: a partition has one consumer at a time", len(g.Members))
	}
	return fmt.Sprintf("%d of %d members have no partition and are idle: a partition has one consumer at a time", idle, len(g.Members))
}
