// SPDX-License-Identifier: Apache-2.0

package consumer

import (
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

// Upgrade makes a group of the consumer protocol with the members of a classic one, and the records
// that store it. The members have what they were assigned last, until the next epoch.
func Upgrade(cfg *Config, cluster *Cluster, id string, from *classic.Group, now time.Time) (*Group, []coord.Record, error) {
	refuse := func(why string) (*Group, []coord.Record, error) {
		return nil, nil, apierror.New(kerr.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because %s", id, why)
	}
	switch {
	case !cfg.Upgrade:
		return refuse("online upgrade is disabled.")
	case from.ProtocolType() != protocolType:
		return refuse("the group does not use the consumer embedded protocol.")
	case from.Size() > cfg.MaxSize:
		return refuse("the group size exceeds the consumer group maximum size.")
	}

	g := New(cfg, cluster, id)
	g.live.history = from.History().Clone()
	epoch := from.Generation()

	var members []*Member
	for _, c := range from.Members() {
		sub := kmsg.NewConsumerMemberMetadata()
		if err := sub.ReadFrom(c.Subscription); err != nil {
			return refuse("the embedded consumer protocol is malformed.")
		}
		m := &Member{
			ID: c.ID, Instance: c.Instance, Rack: sub.Rack, ClientID: c.ClientID, ClientHost: c.ClientHost,
			Topics: sortedNames(sub.Topics), Pattern: new(string), Rebalance: int32(c.Rebalance.Milliseconds()),
			Classic: &ClassicMember{Session: int32(c.Session.Milliseconds()), Protocols: c.Protocols},
			Epoch:   epoch, Previous: epoch,
		}

		if len(c.Assignment) > 0 {
			a := kmsg.NewConsumerMemberAssignment()
			if err := a.ReadFrom(c.Assignment); err != nil {
				return refuse("the embedded consumer protocol is malformed.")
			}
			if len(a.UserData) > 0 {
				return refuse("an unsupported custom assignor is in use. Please refer to the documentation or switch to a default assignor before re-attempting the upgrade.")
			}
			for _, t := range a.Topics {
				if topic := cluster.Image.Topic(t.Topic); topic != nil {
					for _, p := range t.Partitions {
						m.Assigned = append(m.Assigned, Partition{Topic: topic.ID, Index: p, Epoch: epoch})
					}
				}
			}
			m.Assigned = sorted(m.Assigned)
		}

		g.live.clock(m.ID).session = g.live.after(now, c.Session)
		members = append(members, m)
	}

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
			return nil, nil, err
		}
		g.Apply(c)
	}
	return g, rs, nil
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

// mayDowngrade tells whether the group may become a classic one when members are gone, and others
// join with the classic protocol.
func (g *Group) mayDowngrade(gone map[string]bool, joining int) bool {
	left := joining
	for id, m := range g.members {
		if gone[id] {
			continue
		}
		if m.Classic == nil {
			return false
		}
		left++
	}
	return left > 0 && g.cfg.Downgrade && left <= g.cfg.MaxClassicSize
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
