// SPDX-License-Identifier: Apache-2.0

package classic

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CheckCommit checks whether a member may commit offsets, and renews its session. A commit
// without generation, by an admin or a consumer without subscription, is valid for an empty
// group.
func (g *Group) CheckCommit(now time.Time, req *kmsg.OffsetCommitRequest) error {
	id, instance, generation := req.MemberID, req.InstanceID, req.Generation
	if generation < 0 && g.state == Empty {
		return nil
	}
	if generation < 0 && id == "" && instance == nil {
		return kerr.UnknownMemberID
	}
	if err := g.check(id, instance); err != nil {
		return err
	}
	if generation != g.generation {
		return kerr.IllegalGeneration
	}
	if g.state == CompletingRebalance {
		return kerr.RebalanceInProgress
	}
	m := g.byID[id]
	m.deadline = g.schedule(now, m.session)
	return nil
}

// CheckTxnCommit checks whether a member may commit offsets within a transaction. Old clients
// send neither member nor generation. The commit is valid during a rebalance too, because it
// takes effect with the transaction. It does not renew the session.
func (g *Group) CheckTxnCommit(req *kmsg.TxnOffsetCommitRequest) error {
	id, instance, generation := req.MemberID, req.InstanceID, req.Generation
	if generation < 0 && (g.state == Empty || (id == "" && instance == nil)) {
		return nil
	}
	if err := g.check(id, instance); err != nil {
		return err
	}
	if generation != g.generation {
		return kerr.IllegalGeneration
	}
	return nil
}

// CheckDelete checks whether the group may be deleted.
func (g *Group) CheckDelete() error {
	if g.state != Empty {
		return kerr.NonEmptyGroup
	}
	return nil
}

// CheckOffsetDelete checks whether offsets may be deleted, except those of topics for which
// Subscribes returns true.
func (g *Group) CheckOffsetDelete() error {
	if g.state != Empty && deref(g.protocolType) != consumerType {
		return kerr.NonEmptyGroup
	}
	return nil
}

// Subscribes tells whether a member consumes the topic, or may do so.
func (g *Group) Subscribes(topic string) bool {
	if g.topicsKnown {
		_, ok := g.topics[topic]
		return ok
	}
	return deref(g.protocolType) == consumerType
}

// Retention returns when the retention of the group's offsets began; -1: with the commit of each
// offset. If ok is false they do not expire.
func (g *Group) Retention() (since int64, ok bool) {
	switch {
	case g.protocolType == nil:
		return -1, true
	case g.state == Empty:
		return g.since, true
	case g.state == Stable && g.topicsKnown:
		return -1, true
	}
	return 0, false
}

// Describe fills in the response of DescribeGroups. It has the protocol and the metadata of a
// stable group only.
func (g *Group) Describe() kmsg.DescribeGroupsResponseGroup {
	d := kmsg.NewDescribeGroupsResponseGroup()
	d.Group = g.id
	d.State = g.state.String()
	d.ProtocolType = deref(g.protocolType)
	if g.state == Stable {
		d.Protocol = deref(g.protocol)
	}
	for _, m := range g.members {
		dm := kmsg.NewDescribeGroupsResponseGroupMember()
		dm.MemberID, dm.InstanceID = m.id, m.instance
		dm.ClientID, dm.ClientHost = m.clientID, m.clientHost
		dm.MemberAssignment = m.assignment
		if g.state == Stable {
			dm.ProtocolMetadata = m.metadata(deref(g.protocol))
		}
		d.Members = append(d.Members, dm)
	}
	return d
}
