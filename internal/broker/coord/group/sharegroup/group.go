// SPDX-License-Identifier: Apache-2.0

// Package sharegroup is the state machine of one share group (KIP-932): its members, and the
// partitions from which each of them fetches. Members may have the same partition, so nothing is
// revoked: a member reaches a new target with its next heartbeat.
//
// A partition is assigned only when its share coordinator has a state for it. The group decides when
// such state is created, reset and deleted (state.go).
//
// A decision consists of records, and only Apply changes what is stored. The package is pure: no
// clocks, locks, goroutines, network or randomness.
//
// Source of the rules: ShareGroup.java and GroupMetadataManager.java, Kafka 4.4.
package sharegroup

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/rebalance"
	"gregor/internal/protocol/apierror"
)

// kind is the type and the protocol type of these groups.
const kind = "share"

// Config contains the broker's settings for share groups.
type Config struct {
	MaxSize int // group.share.max.size
	// ChangeTimeout is how long a StateChange may take before another one may begin
	// (group.share.initialize.retry.interval.ms).
	ChangeTimeout time.Duration
	// Intervals returns the intervals of a group, from its own configs and the broker's.
	Intervals func(img *meta.Image, group string) Intervals
}

// Intervals are the settings that a group may have of its own.
type Intervals struct {
	Session, Heartbeat, Assignment time.Duration
}

// Group is one group, written or committed. It is owned by its shard's loop. The values of its maps
// are immutable.
type Group struct {
	cfg   *Config
	image func() *meta.Image
	id    string

	epoch   int32
	hash    int64 // of the subscribed topics' metadata
	target  record.TargetEpoch
	members map[string]*record.ShareMember
	targets map[string]*record.ShareTarget
	current map[string]*record.ShareCurrent
	topics  topics

	// settled: epoch, target and topics are up to date, so a heartbeat need not check them.
	settled bool
	live    *live
}

// live is what only the coordinator in office knows of a group. It changes even if the records of a
// decision cannot be written.
type live struct {
	sessions   map[string]time.Time // when they expire
	next       time.Time            // none expires before this
	change     *StateChange         // in progress; nil: none
	failed     bool                 // the last change
	history    rebalance.History
	rebalances int64 // that ended

	// pause is how long StartQueues waits after the last change, and pausedUntil is when that ends.
	pause       time.Duration
	pausedUntil time.Time
}

// New makes an empty group. image returns the metadata in force.
func New(cfg *Config, image func() *meta.Image, id string) *Group {
	return &Group{
		cfg: cfg, image: image, id: id, epoch: 1, target: record.TargetEpoch{Epoch: 1},
		members: map[string]*record.ShareMember{}, targets: map[string]*record.ShareTarget{}, current: map[string]*record.ShareCurrent{},
		topics: readTopics(&record.ShareTopics{}), live: &live{sessions: map[string]time.Time{}},
	}
}

// Apply applies a record, and tells whether the group still exists. Each record sets one part of the
// state, so the order in which compaction leaves them does not matter.
func (g *Group) Apply(c record.Change) bool {
	switch c.Type {
	case record.TypeShareCurrent:
		set(g.current, c)
		return true
	case record.TypeShareMember:
		set(g.members, c)
	case record.TypeShareTarget:
		set(g.targets, c)
	case record.TypeShareTargetEpoch:
		g.target = record.TargetEpoch{Epoch: 1}
		if v, ok := c.Value.(*record.ShareTargetEpoch); ok {
			g.target = v.TargetEpoch
		}
	case record.TypeShareTopics:
		v, _ := c.Value.(*record.ShareTopics)
		g.topics = readTopics(cmp.Or(v, &record.ShareTopics{}))
	default:
		v, ok := c.Value.(*record.ShareGroup)
		if !ok {
			return false
		}
		g.epoch, g.hash = v.Epoch, v.MetadataHash
	}
	g.settled = false
	return true
}

func set[V record.Value](byMember map[string]V, c record.Change) {
	if v, ok := c.Value.(V); ok {
		byMember[c.Name] = v
	} else {
		delete(byMember, c.Name)
	}
}

// Tombstones delete all records of the group.
func (g *Group) Tombstones() []coord.Record {
	s := g.begin(time.Time{})
	ids := slices.Concat(g.memberIDs(), slices.Collect(maps.Keys(g.targets)), slices.Collect(maps.Keys(g.current)))
	for _, id := range sortedSet(ids) {
		s.eraseMember(id)
	}
	s.erase("", record.TypeShareTargetEpoch, record.TypeShareTopics, record.TypeShareGroup)
	return s.result.Records
}

// Type is the name of this kind of group.
func (g *Group) Type() string { return kind }

// ProtocolType is the same as Type.
func (g *Group) ProtocolType() string { return kind }

// Generation is the group epoch.
func (g *Group) Generation() int32 { return g.epoch }

// HasMembers tells whether the group has members.
func (g *Group) HasMembers() bool { return len(g.members) > 0 }

// Size is the number of members.
func (g *Group) Size() int { return len(g.members) }

// StateName is the state of the group.
func (g *Group) StateName() string {
	if g.HasMembers() {
		return "Stable"
	}
	return "Empty"
}

// Subscribes tells whether a member consumes the topic.
func (g *Group) Subscribes(topic string) bool {
	for _, m := range g.members {
		if subscribes(m, topic) {
			return true
		}
	}
	return false
}

func subscribes(m *record.ShareMember, topic string) bool {
	_, ok := slices.BinarySearch(m.TopicNames, topic)
	return ok
}

// TopicsChanged has the next heartbeat look at the subscribed topics.
func (g *Group) TopicsChanged(time.Time) coord.Result {
	g.settled = false
	return coord.Result{}
}

// Distrust has the next heartbeat compute a new target, because records of the group may be lost.
func (g *Group) Distrust() { g.hash, g.settled = 0, false }

// History contains the last rebalances.
func (g *Group) History() *rebalance.History { return &g.live.history }

// Rebalances returns how many rebalances have ended since the last call.
func (g *Group) Rebalances() (n int64) {
	n, g.live.rebalances = g.live.rebalances, 0
	return n
}

// CheckOffsetDelete and the next three methods refuse: a share group has no committed offsets.
func (g *Group) CheckOffsetDelete() error {
	return apierror.New(kerr.GroupIDNotFound, "Group %s is not a consumer group.", g.id)
}

func (g *Group) CheckCommit(time.Time, *kmsg.OffsetCommitRequest) error { return g.CheckOffsetDelete() }
func (g *Group) CheckTxnCommit(*kmsg.TxnOffsetCommitRequest) error      { return g.CheckOffsetDelete() }
func (g *Group) CheckFetch(*kmsg.OffsetFetchRequestGroup) error         { return g.CheckOffsetDelete() }

// Retention tells that nothing of the group expires.
func (g *Group) Retention() (since int64, ok bool) { return 0, false }

// CheckDelete checks whether the group may be deleted. Its state must be deleted first (DeleteState).
func (g *Group) CheckDelete() error {
	if g.HasMembers() || len(g.topics.existing(g.image())) > 0 {
		return kerr.NonEmptyGroup
	}
	return nil
}

func (g *Group) memberIDs() []string { return slices.Sorted(maps.Keys(g.members)) }

// currentOf is what a member has; for a new one, nothing at epoch 0.
func (g *Group) currentOf(id string) *record.ShareCurrent {
	return cmp.Or(g.current[id], &record.ShareCurrent{})
}

func (g *Group) targetOf(id string) []record.Partitions {
	return cmp.Or(g.targets[id], &record.ShareTarget{}).Partitions
}

func (g *Group) intervals() Intervals { return g.cfg.Intervals(g.image(), g.id) }

// sortedSet returns a sorted copy without duplicates.
func sortedSet[T cmp.Ordered](list []T) []T {
	return slices.Compact(slices.Sorted(slices.Values(list)))
}
