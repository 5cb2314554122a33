// SPDX-License-Identifier: Apache-2.0

package classic

import (
	"bytes"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/diagnose/rebalance"
	"gregor/internal/protocol/fields"
)

// History returns the last rebalances of the group. One lasts until the group is stable or empty.
func (g *Group) History() *rebalance.History { return &g.history }

// because remembers what a member did to cause or prolong a rebalance. Pending members do not count.
func (g *Group) because(now time.Time, kind rebalance.Kind, id, why string) {
	if m := g.byID[id]; m != nil {
		g.history.Because(now, rebalance.Cause{Kind: kind, Member: id, Client: m.clientID, Host: m.clientHost, Text: why})
	}
}

// beginReport is called when a join phase begins. Its reason is the cause, unless there is one.
func (g *Group) beginReport(now time.Time, id, why string) {
	if g.state == Stable {
		for _, m := range g.members {
			m.settled = m.assignment
		}
	}
	switch {
	case g.history.Running():
	case g.byID[id] != nil:
		g.because(now, rebalance.Other, id, why)
	default:
		g.history.Because(now, rebalance.Cause{Kind: rebalance.Other, Text: why})
	}
}

// endReport reports the rebalance. What has moved is known for consumers only.
func (g *Group) endReport(r *coord.Result, now time.Time) {
	for _, m := range g.members {
		if g.ProtocolType() == consumerType && !bytes.Equal(m.settled, m.assignment) {
			had := map[partition]bool{}
			eachAssigned(m.settled, func(p partition) { had[p] = true })
			eachAssigned(m.assignment, func(p partition) {
				if !had[p] {
					g.history.Moved(p.topic, p.index, m.id)
				}
			})
		}
		m.settled = nil
	}
	r.NoteRebalance(g.id, g.history.End(now, g.Type(), g.generation))
}

type partition struct {
	topic string
	index int32
}

// maxTopicName is the length of the longest valid name of a topic.
const maxTopicName = 249

// eachAssigned calls fn for the partitions in a consumer's assignment, as far as it is valid:
//
//	| version i16 | [ topic string | [ partition i32 ] ] | ...
func eachAssigned(assignment []byte, fn func(partition)) {
	r := fields.Reader{B: assignment}
	r.Int16()
	for range r.Elements(uint64(r.Uint32()), 6) {
		topic := string(r.Take(int(r.Uint16())))
		if len(topic) > maxTopicName {
			return
		}
		for range r.Elements(uint64(r.Uint32()), 4) {
			fn(partition{topic, r.Int32()})
		}
	}
}
