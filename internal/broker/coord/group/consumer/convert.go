// SPDX-License-Identifier: Apache-2.0

package consumer

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/classic"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/diagnose/rebalance"
	"gregor/internal/protocol/apierror"
)

// A group changes between the protocols while it has members (group.consumer.migration.policy):
//
//	classic --> consumer   when the first member of the consumer protocol joins
//	consumer --> classic   when its last one leaves, and members of the classic protocol remain
//
// The records of the old kind are deleted and those of the new one written in one batch. The new
// group begins when they are replayed.

// stickyAssignors are the built-in assignors whose assignments may have user data: "cooperative-sticky" in librdkafka, and "sticky"
// in Sarama. The data only repeat who had which partitions, so the members work without them.
//
// Differs from Kafka, which refuses all user data, and so every such group that has rebalanced.
var stickyAssignors = []string{"cooperative-sticky", "sticky"}

// UpgradeRefusal returns the log message for a classic group that stays one.
func UpgradeRefusal(id string, from *classic.Group, reason string) []coord.Note {
	return []coord.Note{{Text: "group cannot change to the consumer protocol", Subject: id, Generation: from.Generation(), Reason: reason}}
}

// Upgrade makes a group of the consumer protocol with the members of a classic one. The result has the records that store the group,
// or else the refusal. The members have what they may be working on, until the next epoch.
func Upgrade(cfg *Config, cluster *Cluster, id string, from *classic.Group, now time.Time) (*Group, coord.Result) {
	// The client gets Kafka's message, and the log a reason that says what to change.
	refuse := func(message, reason string, args ...any) (*Group, coord.Result) {
		return nil, coord.Result{
			Err:   apierror.New(kerr.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because %s", id, message),
			Notes: UpgradeRefusal(id, from, fmt.Sprintf(reason, args...)),
		}
	}
	const malformed = "the embedded consumer protocol is malformed."
	switch {
	case !cfg.Upgrade:
		return refuse("online upgrade is disabled.", policyForbids)
	case from.ProtocolType() != protocolType:
		return refuse("the group does not use the consumer embedded protocol.",
			"its members are not consumers, but have the protocol type %q", from.ProtocolType())
	case from.Size() > cfg.MaxSize:
		return refuse("the group size exceeds the consumer group maximum size.", "it has more members than group.consumer.max.size")
	}

	g := New(cfg, cluster, id)
	g.live.history = from.History().Clone()
	epoch := from.Generation()

	var members []*Member
	reported := map[string]Partitions{}
	for _, c := range from.Members() {
		sub := kmsg.NewConsumerMemberMetadata()
		if err := sub.ReadFrom(c.Subscription); err != nil {
			return refuse(malformed, "the subscription of member %s cannot be decoded", c.ID)
		}
		reported[c.ID] = cluster.owned(sub.OwnedPartitions)
		m := &Member{
			ID: c.ID, Instance: c.Instance, Rack: sub.Rack, ClientID: c.ClientID, ClientHost: c.ClientHost,
			Topics: sortedNames(sub.Topics), Pattern: new(string), Rebalance: int32(c.Rebalance.Milliseconds()),
			Classic: &ClassicMember{Session: int32(c.Session.Milliseconds()), Protocols: c.Protocols},
			Epoch:   epoch, Previous: epoch,
		}

		if len(c.Assignment) > 0 {
			a := kmsg.NewConsumerMemberAssignment()
			if err := a.ReadFrom(c.Assignment); err != nil {
				return refuse(malformed, "the assignment of member %s cannot be decoded", c.ID)
			}
			if len(a.UserData) > 0 && !slices.Contains(stickyAssignors, from.Assignor()) {
				return refuse("an unsupported custom assignor is in use. Please refer to the documentation or switch to a default assignor before re-attempting the upgrade.",
					"the assignor %q sends data of its own to the members; change the assignor, or stop all members first", from.Assignor())
			}
			for _, t := range a.Topics {
				if topic := cluster.Image.Topic(t.Topic); topic != nil {
					for _, p := range t.Partitions {
						m.Assigned = append(m.Assigned, Partition{Topic: topic.ID, Index: p, Epoch: epoch})
					}
				}
			}
		}

		g.live.clock(m.ID).session = g.live.after(now, c.Session)
		members = append(members, m)
	}
	keepReported(members, reported)

	var rs []coord.Record
	for _, m := range members {
		rs = append(rs, g.subscriptionRecord(m))
	}
	// Without a hash the next step raises the epoch. If the classic group was rebalancing, the
	// assignments are not up to date (KAFKA-21582).
	rs = append(rs, g.epochRecord(epoch, 0))
	for _, m := range members {
		rs = append(rs, g.targetRecord(m.ID, m.Assigned))
	}
	rs = append(rs, g.targetEpochRecord(epoch, 0))
	for _, m := range members {
		rs = append(rs, g.assignmentRecord(m))
	}

	for _, r := range rs {
		c, err := record.Decode(r.Key, r.Value)
		if err != nil {
			return nil, coord.Result{Err: err}
		}
		g.Apply(c)
	}
	return g, coord.Result{Records: rs}
}

// keepReported gives each partition that is assigned to nobody to the member that owned it when it last joined, and sorts the
// assignments. During a cooperative rebalance a member still works on such partitions: the leader leaves those that move out of all
// assignments, and a rebalance that interrupts another clears the assignments. The member's next join shows what it has given up.
//
// Differs from Kafka, which considers these partitions free, so that they can have two owners.
func keepReported(members []*Member, reported map[string]Partitions) {
	taken := map[Partition]bool{} // without epochs
	for _, m := range members {
		for _, p := range m.Assigned {
			taken[Partition{Topic: p.Topic, Index: p.Index}] = true
		}
	}

	for _, m := range members {
		for _, p := range reported[m.ID] {
			if !taken[p] {
				taken[p] = true
				m.Assigned = append(m.Assigned, Partition{Topic: p.Topic, Index: p.Index, Epoch: m.Epoch})
			}
		}
		m.Assigned = sorted(m.Assigned)
	}
}

// Unwritten returns the group as it is before the first of its records is replayed.
func (g *Group) Unwritten() *Group {
	fresh := New(g.cfg, g.cluster, g.id)
	fresh.live = g.live
	return fresh
}

// Conversion is what to do with the classic group that a group has become.
type Conversion struct {
	At        time.Time
	Rebalance bool
	Why       string
	History   rebalance.History
}

// Converted returns the conversion that the last decision began, if any.
func (g *Group) Converted() *Conversion {
	c := g.live.conversion
	g.live.conversion = nil
	return c
}

const policyForbids = "group.consumer.migration.policy does not allow it"

// mayDowngrade tells whether the group becomes a classic one when members are gone, and others join with the classic
// protocol. It logs a refusal when the last member of the consumer protocol goes.
func (s *step) mayDowngrade(gone map[string]bool, joining int) bool {
	left, lastGoes := joining, false
	for id, m := range s.g.members {
		switch {
		case gone[id]:
			lastGoes = lastGoes || m.Classic == nil
		case m.Classic == nil:
			return false
		default:
			left++
		}
	}

	var refusal string
	switch {
	case left == 0:
		return false
	case !s.g.cfg.Downgrade:
		refusal = policyForbids
	case left > s.g.cfg.MaxClassicSize:
		refusal = "it has more members than group.max.size"
	default:
		return true
	}
	if lastGoes {
		s.note("group cannot change to the classic protocol", "", refusal)
	}
	return false
}

// downgrade writes the group as a classic one, in which joined, if not nil, replaces a static member
// that is gone. The assignments are the targets.
func (g *Group) downgrade(now time.Time, gone map[string]bool, joined *Member, reassign bool) coord.Result {
	s := g.step(now)
	s.gone, s.next = gone, joined
	var members []classic.Member
	for _, m := range s.members() {
		assigned := s.targetOf(m)
		if reassign {
			assigned = m.Assigned.union(m.Revoking)
		}
		members = append(members, classic.Member{
			ID: m.ID, Instance: m.Instance, ClientID: m.ClientID, ClientHost: m.ClientHost, Rebalance: m.timeout(),
			Session: m.Classic.session(), Protocols: m.Classic.Protocols,
			Assignment: g.cluster.classicAssignment(assigned, m.Classic.Protocols[0].Metadata),
		})
	}
	s.write(g.Tombstones()...)
	s.write(classic.ConvertedRecord(g.id, g.epoch, members, now))
	if !reassign {
		s.r.NoteRebalance(g.id, g.live.history.End(now, g.Type(), g.epoch))
	}
	g.live.conversion = &Conversion{
		At: now, Rebalance: reassign, Why: "the group changed to the classic protocol", History: g.live.history.Clone(),
	}
	s.note("group changed to the classic protocol", "", "its last member of the consumer protocol is gone")
	return s.r
}
