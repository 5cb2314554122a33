// SPDX-License-Identifier: Apache-2.0

package classic

import (
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/diagnose/rebalance"
)

// A group of consumers can change between the classic and the consumer protocol while it has
// members. The coordinator of the other protocol reads Members, or stores a classic
// group with ConvertedRecord.

// Member is one member, as the other protocol sees it.
type Member struct {
	ID         string
	Instance   *string
	ClientID   string
	ClientHost string
	Rebalance  time.Duration
	Session    time.Duration
	Protocols  []Protocol
	// Subscription is the metadata for the protocol of the group.
	Subscription []byte
	Assignment   []byte // nil: none
}

// Assignor returns the name of the protocol that the members have chosen, or "".
func (g *Group) Assignor() string { return deref(g.protocol) }

// Members returns the members in the order in which they joined.
func (g *Group) Members() []Member {
	all := make([]Member, 0, len(g.members))
	for _, m := range g.members {
		c := Member{
			ID: m.id, Instance: m.instance, ClientID: m.clientID, ClientHost: m.clientHost, Rebalance: m.rebalance, Session: m.session,
			Protocols: m.protocols, Subscription: m.metadata(deref(g.protocol)), Assignment: m.assignment,
		}
		if c.Subscription == nil && len(m.protocols) > 0 { // there is no protocol yet
			c.Subscription = m.protocols[0].Metadata
		}
		all = append(all, c)
	}
	return all
}

// ConvertedRecord stores a stable group of consumers with these members.
func ConvertedRecord(id string, generation int32, members []Member, now time.Time) coord.Record {
	g := New(&Config{}, id, now)
	protocolType := consumerType
	g.protocolType, g.generation = &protocolType, generation
	for _, c := range members {
		g.add(&member{
			id: c.ID, instance: c.Instance, clientID: c.ClientID, clientHost: c.ClientHost, rebalance: c.Rebalance, session: c.Session,
			protocols: c.Protocols, assignment: c.Assignment,
		})
	}
	protocol := g.electProtocol()
	g.protocol = &protocol
	return g.record(func(m *member) []byte { return m.assignment }, nil)
}

// Rebalance starts the rebalance of a group that was converted, unless there is one already.
func (g *Group) Rebalance(now time.Time, why string) coord.Result {
	var r coord.Result
	if g.state == Stable {
		g.history.Because(now, rebalance.Cause{Kind: rebalance.Protocol, Text: why})
		g.rebalance(&r, now, "", why)
	}
	return r
}
