// SPDX-License-Identifier: Apache-2.0

// Package streams is the state machine of one streams group (KIP-1071): the threads of a Kafka Streams
// application. It has the three epochs of a consumer group, but assigns tasks, which follow from the
// topology that the first member sends and from the partitions of its topics.
//
//	heartbeat --> member --> topics and tasks --> group epoch --> target --> tasks of the member
//	heartbeat.go             layout.go            target.go       sticky.go  reconcile.go
//
// A decision consists of records only, and Apply changes the state. What is not stored (timers, the
// offsets of tasks, a request to shut down) is in live.go.
//
// The package is pure: no clocks, locks, goroutines, network or randomness.
//
// Source of the rules: the package streams of Kafka 4.4's group coordinator, and the parts of
// GroupMetadataManager.java for streams groups.
package streams

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/meta"
)

// kind is the type and the protocol type of these groups.
const kind = "streams"

// Config contains the broker's settings for streams groups.
type Config struct {
	MaxSize int // group.streams.max.size
	// Settings returns those of a group, from its own configs and the broker's; nil: all are 0.
	Settings func(img *meta.Image, group string) Settings
}

// Settings are those that a group may have of its own.
type Settings struct {
	Session, Heartbeat, Assignment, InitialDelay, TaskOffsets time.Duration

	Standbys    int      // of each stateful task
	Warmups     int      // in the group at a time
	RecoveryLag int64    // up to which a copy of a task is caught up
	RackTags    []string // client tags over whose values the copies of a task are spread
}

// Member epochs with a meaning.
const (
	joinEpoch        = 0
	leaveEpoch       = -1
	staticLeaveEpoch = -2 // a static member that will return
)

// States of a member, as they are stored.
const (
	stable     = 1
	unrevoked  = 2 // it must give back tasks
	unreleased = 3 // it waits for tasks that others still have
)

// member is one stream thread. It is immutable.
type member struct {
	id string
	record.StreamsMember
	current
}

// current is how far a member is on its way to the target.
type current struct {
	epoch, previous    int32
	state              int8
	assigned, revoking tasks
}

func (c *current) at(epoch int32) bool { return c.state == stable && c.epoch == epoch }

func (m *member) tag(key string) (value string, ok bool) {
	for _, t := range m.ClientTags {
		if t.Key == key {
			return t.Value, true
		}
	}
	return "", false
}

// Group is one group, written or committed. It is owned by its shard's loop.
type Group struct {
	cfg   *Config
	image func() *meta.Image
	id    string

	state       record.StreamsGroup
	topology    *topology // nil before the first member, or if its record is lost
	targetEpoch int32
	targetAt    int64 // when the target was computed (ms); 0: the next one need not wait
	members     map[string]*member
	targets     map[string]tasks

	endpoints *endpoints // nil: not computed
	live      *live
}

// New makes an empty group. image returns the present metadata of the cluster.
func New(cfg *Config, image func() *meta.Image, id string) *Group {
	return &Group{
		cfg: cfg, image: image, id: id, targetEpoch: 1,
		state:   record.StreamsGroup{Epoch: 1, ValidatedTopologyEpoch: -1, StoredDescriptionEpoch: -1, FailedDescriptionEpoch: -1},
		members: map[string]*member{}, targets: map[string]tasks{}, live: &live{sessions: map[string]*session{}},
	}
}

// Type is the name of this kind of group.
func (g *Group) Type() string { return kind }

// ProtocolType is the same for all streams groups.
func (g *Group) ProtocolType() string { return kind }

// Generation is the group epoch.
func (g *Group) Generation() int32 { return g.state.Epoch }

// HasMembers tells whether the group has members.
func (g *Group) HasMembers() bool { return len(g.members) > 0 }

// Size is the number of members.
func (g *Group) Size() int { return len(g.members) }

// StateName is the state of the group.
func (g *Group) StateName() string {
	switch {
	case len(g.members) == 0:
		return "Empty"
	case g.topology == nil || g.topology.Epoch != g.state.ValidatedTopologyEpoch:
		return "NotReady"
	case g.state.Epoch > g.targetEpoch:
		return "Assigning"
	}
	for _, m := range g.members {
		if !m.at(g.targetEpoch) {
			return "Reconciling"
		}
	}
	return "Stable"
}

// Subscribes tells whether members consume the topic.
func (g *Group) Subscribes(topic string) bool {
	return len(g.members) > 0 && g.topology != nil && g.topology.readers[topic] != nil
}

func (g *Group) settings() Settings {
	if g.cfg.Settings == nil {
		return Settings{}
	}
	return g.cfg.Settings(g.image(), g.id)
}

// sorted returns the members in the order of their ids.
func (g *Group) sorted() []*member {
	return slices.SortedFunc(maps.Values(g.members), func(a, b *member) int { return cmp.Compare(a.id, b.id) })
}
