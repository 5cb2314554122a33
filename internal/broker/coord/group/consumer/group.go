// SPDX-License-Identifier: Apache-2.0

// Package consumer is the state machine of one group of the consumer protocol (KIP-848). The
// members only send heartbeats; the coordinator computes which partitions each of them is to have
// (the target), and moves one member after the other towards it.
//
//	group epoch       rises with each change of members, subscriptions and topics
//	assignment epoch  the group epoch for which the target was computed
//	member epoch      the assignment epoch that the member has reached
//
//	heartbeat --> member, subscription --> group epoch --> target --> assignment of the member
//	              heartbeat.go             epoch.go        target.go  reconcile.go
//
// All of this is stored in records, and a decision consists of records only: Apply changes the
// state, whether the record was just written or is read from the log. What is not stored (timers,
// and why the group rebalances) is in live.go.
//
// Members of the classic protocol may be in the same group (classic_members.go), and a whole group
// can be converted from the classic protocol and back (convert.go).
//
// The package is pure: no clocks, locks, goroutines, network or randomness.
//
// Source of the rules: ConsumerGroup.java and the parts of GroupMetadataManager.java for consumer
// groups, Kafka 4.4.
package consumer

import (
	"slices"
	"time"

	"gregor/internal/broker/meta"
)

// protocolType is the protocol type of all these groups.
const protocolType = "consumer"

// Config contains the broker's settings for consumer groups.
type Config struct {
	MaxSize        int      // group.consumer.max.size
	MaxClassicSize int      // group.max.size, for groups that become classic ones
	Assignors      []string // group.consumer.assignors, the default first
	PatternRefresh time.Duration
	Upgrade        bool // classic groups with members may become consumer groups
	Downgrade      bool // and consumer groups classic ones

	// Intervals returns the intervals of a group, from its own configs and the broker's; nil: all are 0.
	Intervals func(img *meta.Image, group string) Intervals
}

// Intervals are the settings that a group may have of its own.
type Intervals struct {
	Session, Heartbeat, Assignment time.Duration
}

// Pattern is a regular expression that was matched with the names of all topics.
type Pattern struct {
	Topics  []string // sorted
	Version int64    // of the image
	At      int64    // ms
}

// Group is one group, written or committed. It is owned by its shard's loop.
type Group struct {
	cfg     *Config
	cluster *Cluster
	id      string

	epoch       int32
	hash        int64 // of the subscribed topics' metadata
	oldTopics   bool  // there is a record of type 4, which is obsolete
	targetEpoch int32
	targetAt    int64 // when the target was computed (ms); 0: at once when there is a reason
	members     map[string]*Member
	targets     map[string]Partitions
	patterns    map[string]*Pattern

	// Computed from the above:
	static    map[string]string   // instance id → member id
	byPattern int                 // members that subscribe to a pattern
	topics    map[string]struct{} // subscribed; nil: not computed
	owners    map[place]int       // how many members have a partition; nil: not computed

	live *live
}

type place struct {
	topic meta.UUID
	index int32
}

// New makes an empty group.
func New(cfg *Config, cluster *Cluster, id string) *Group {
	return &Group{
		cfg: cfg, cluster: cluster, id: id, epoch: 1, targetEpoch: 1,
		members: map[string]*Member{}, targets: map[string]Partitions{}, patterns: map[string]*Pattern{},
		static: map[string]string{}, live: &live{members: map[string]*clock{}},
	}
}

// Type is the name of this kind of group.
func (g *Group) Type() string { return "consumer" }

// ProtocolType is that of a classic group of consumers.
func (g *Group) ProtocolType() string { return protocolType }

// Generation is the group epoch.
func (g *Group) Generation() int32 { return g.epoch }

// HasMembers tells whether the group has members.
func (g *Group) HasMembers() bool { return len(g.members) > 0 }

// Size is the number of members.
func (g *Group) Size() int { return len(g.members) }

// StateName is the state of the group.
func (g *Group) StateName() string {
	switch {
	case len(g.members) == 0:
		return "Empty"
	case g.epoch > g.targetEpoch:
		return "Assigning"
	case !g.reconciled(""):
		return "Reconciling"
	}
	return "Stable"
}

// reconciled tells whether all members but one have reached the target.
func (g *Group) reconciled(except string) bool {
	for id, m := range g.members {
		if id != except && !m.at(g.targetEpoch) {
			return false
		}
	}
	return true
}

// put adds or replaces a member.
func (g *Group) put(m *Member) {
	g.drop(m.ID)
	g.members[m.ID] = m
	if m.pattern() != "" {
		g.byPattern++
	}
	if m.Instance != nil {
		g.static[*m.Instance] = m.ID
	}
	g.count(m, 1)
}

// drop removes a member, if there is one with the id.
func (g *Group) drop(id string) {
	m := g.members[id]
	if m == nil {
		return
	}
	delete(g.members, id)
	if m.pattern() != "" {
		g.byPattern--
	}
	if m.Instance != nil && g.static[*m.Instance] == id {
		delete(g.static, *m.Instance)
	}
	g.count(m, -1)
	g.topics = nil
}

// count adds n to the owners of the member's partitions.
func (g *Group) count(m *Member, n int) {
	if g.owners == nil {
		return
	}
	for _, ps := range [2]Partitions{m.Assigned, m.Revoking} {
		for _, p := range ps {
			at := place{p.Topic, p.Index}
			g.owners[at] += n
			if g.owners[at] == 0 {
				delete(g.owners, at)
			}
		}
	}
}

// free tells whether no member has the partition.
func (g *Group) free(p Partition) bool {
	if g.owners == nil {
		g.owners = map[place]int{}
		for _, m := range g.members {
			g.count(m, 1)
		}
	}
	return g.owners[place{p.Topic, p.Index}] == 0
}

// staticMember returns the member with the instance id, or nil.
func (g *Group) staticMember(instance *string) *Member {
	if instance == nil {
		return nil
	}
	return g.members[g.static[*instance]]
}

// Subscribes tells whether a member consumes the topic.
func (g *Group) Subscribes(topic string) bool {
	if g.topics == nil {
		g.topics = map[string]struct{}{}
		for _, m := range g.members {
			for _, t := range m.Topics {
				g.topics[t] = struct{}{}
			}
		}
		for _, p := range g.patterns {
			for _, t := range p.Topics {
				g.topics[t] = struct{}{}
			}
		}
	}
	_, ok := g.topics[topic]
	return ok
}

// sortedNames returns the names in order, without duplicates.
func sortedNames(names []string) []string {
	names = slices.Clone(names)
	slices.Sort(names)
	return slices.Compact(names)
}
