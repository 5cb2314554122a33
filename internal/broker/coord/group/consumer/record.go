// SPDX-License-Identifier: Apache-2.0

package consumer

import (
	"maps"
	"slices"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/classic"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/meta"
)

// encode returns the record of a change; a nil value is a tombstone.
func encode(kind record.Type, group, name string, v record.Value) coord.Record {
	key, value := record.Change{Type: kind, Group: group, Name: name, Value: v}.Encode()
	return coord.Record{Key: key, Value: value}
}

func (g *Group) epochRecord(epoch int32, hash int64) coord.Record {
	return encode(record.TypeGroup, g.id, "", &record.Group{Epoch: epoch, MetadataHash: hash})
}

func (g *Group) targetEpochRecord(epoch int32, at int64) coord.Record {
	return encode(record.TypeTargetEpoch, g.id, "", &record.TargetEpoch{Epoch: epoch, Timestamp: at})
}

func (g *Group) targetRecord(member string, target Partitions) coord.Record {
	return encode(record.TypeTargetOfMember, g.id, member, &record.Target{Partitions: listed(target, false)})
}

func (g *Group) patternRecord(pattern string, p *Pattern) coord.Record {
	return encode(record.TypeExpression, g.id, pattern, &record.Expression{Topics: p.Topics, Version: p.Version, Timestamp: p.At})
}

func (g *Group) subscriptionRecord(m *Member) coord.Record {
	v := &record.Member{
		InstanceID: m.Instance, RackID: m.Rack, ClientID: m.ClientID, ClientHost: m.ClientHost, TopicNames: m.Topics,
		TopicRegex: m.Pattern, RebalanceTimeoutMillis: m.Rebalance, ServerAssignor: m.Assignor,
	}
	if c := m.Classic; c != nil {
		v.Classic = &record.ClassicMember{SessionTimeoutMillis: c.Session}
		for _, p := range c.Protocols {
			v.Classic.Protocols = append(v.Classic.Protocols, record.ClassicProtocol{Name: p.Name, Metadata: p.Metadata})
		}
	}
	return encode(record.TypeMember, g.id, m.ID, v)
}

// planRewrite has Tick replace the members' records that Kafka would misread after a handover. They were stored below
// gregor.version=10. It is called when the group is loaded.
func (g *Group) planRewrite(now time.Time) {
	if len(g.outdatedMembers()) > 0 {
		g.live.rewriteAt = now
	}
}

// rewrite writes the outdated records again. No member changes, so there is no rebalance.
func (g *Group) rewrite(now time.Time) coord.Result {
	r := coord.Result{Divisible: true}
	for _, id := range g.outdatedMembers() {
		r.Records = append(r.Records, g.subscriptionRecord(g.members[id]))
	}

	g.live.rewriteAt = time.Time{}
	if len(r.Records) > 0 {
		g.live.rewriteAt = now.Add(writeRetry) // The next call finds out whether the records were written.
	}
	return r
}

func (g *Group) outdatedMembers() (ids []string) {
	for id, m := range g.members {
		if m.omitsProtocol {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

func (g *Group) assignmentRecord(m *Member) coord.Record {
	return encode(record.TypeCurrent, g.id, m.ID, &record.Current{
		Epoch: m.Epoch, PreviousEpoch: m.Previous, State: int8(m.State),
		Assigned: listed(m.Assigned, true), PendingRevocation: listed(m.Revoking, true),
	})
}

// removalRecords delete a member.
func (g *Group) removalRecords(id string) []coord.Record {
	return []coord.Record{
		encode(record.TypeCurrent, g.id, id, nil),
		encode(record.TypeTargetOfMember, g.id, id, nil),
		encode(record.TypeMember, g.id, id, nil),
	}
}

// Tombstones delete all records of the group.
func (g *Group) Tombstones() []coord.Record {
	var rs []coord.Record
	ids := slices.Sorted(maps.Keys(g.members))
	for _, id := range ids {
		rs = append(rs, encode(record.TypeCurrent, g.id, id, nil))
	}
	for _, id := range slices.Sorted(maps.Keys(g.targets)) {
		rs = append(rs, encode(record.TypeTargetOfMember, g.id, id, nil))
	}
	rs = append(rs, encode(record.TypeTargetEpoch, g.id, "", nil))
	for _, id := range ids {
		rs = append(rs, encode(record.TypeMember, g.id, id, nil))
	}
	for _, p := range slices.Sorted(maps.Keys(g.patterns)) {
		rs = append(rs, encode(record.TypeExpression, g.id, p, nil))
	}
	return append(rs, encode(record.TypeTopics, g.id, "", nil), encode(record.TypeGroup, g.id, "", nil))
}

// listed is a set of partitions as records contain it.
func listed(ps Partitions, epochs bool) []record.Partitions {
	var all []record.Partitions
	at := 0
	ps.byTopic(func(topic meta.UUID, indexes []int32) {
		p := record.Partitions{TopicID: topic, Partitions: indexes}
		if epochs {
			p.AssignmentEpochs = make([]int32, len(indexes))
			for i := range indexes {
				p.AssignmentEpochs[i] = ps[at+i].Epoch
			}
		}
		at += len(indexes)
		all = append(all, p)
	})
	return all
}

// collected reads a set of partitions. epoch is that of partitions without one.
func collected(list []record.Partitions, epoch int32) Partitions {
	var ps Partitions
	for i := range list {
		l := &list[i]
		for k, index := range l.Partitions {
			p := Partition{Topic: l.TopicID, Index: index, Epoch: epoch}
			if k < len(l.AssignmentEpochs) {
				p.Epoch = l.AssignmentEpochs[k]
			}
			ps = append(ps, p)
		}
	}
	return sorted(ps)
}

// Apply changes the group by a record. Compaction may have removed any earlier record, so each of
// them may be the first of its group or member. It returns false if the group is deleted.
func (g *Group) Apply(c record.Change) bool {
	switch v := c.Value.(type) {
	case nil:
		return g.unset(c)
	case *record.Group:
		g.epoch, g.hash = v.Epoch, v.MetadataHash
	case *record.Topics:
		g.oldTopics = true
	case *record.TargetEpoch:
		g.targetEpoch, g.targetAt = v.Epoch, v.Timestamp
	case *record.Target:
		g.targets[c.Name] = collected(v.Partitions, 0)
	case *record.Expression:
		topics := slices.Clone(v.Topics)
		slices.Sort(topics)
		g.patterns[c.Name] = &Pattern{Topics: topics, Version: v.Version, At: v.Timestamp}
		g.topics = nil
	case *record.Member:
		m := g.member(c.Name)
		m.Instance, m.Rack, m.ClientID, m.ClientHost = v.InstanceID, v.RackID, v.ClientID, v.ClientHost
		m.Topics = sortedNames(v.TopicNames)
		m.Pattern = v.TopicRegex
		m.Rebalance = v.RebalanceTimeoutMillis
		m.Assignor = v.ServerAssignor
		m.Classic = nil
		if k := v.Classic; k != nil {
			m.Classic = &ClassicMember{Session: k.SessionTimeoutMillis}
			for _, p := range k.Protocols {
				m.Classic.Protocols = append(m.Classic.Protocols, classic.Protocol{Name: p.Name, Metadata: p.Metadata})
			}
		}
		m.omitsProtocol = v.OmitsProtocol
		g.put(&m)
	case *record.Current:
		m := g.member(c.Name)
		m.Epoch = v.Epoch
		m.Previous = v.PreviousEpoch
		m.State = State(v.State)
		m.Assigned, m.Revoking = collected(v.Assigned, v.Epoch), collected(v.PendingRevocation, v.Epoch)
		g.put(&m)
	}
	return true
}

// unset applies a tombstone.
func (g *Group) unset(c record.Change) bool {
	switch c.Type {
	case record.TypeGroup:
		return false
	case record.TypeTopics:
		g.oldTopics = false
	case record.TypeTargetEpoch:
		g.targetEpoch, g.targetAt = -1, 0
	case record.TypeTargetOfMember:
		delete(g.targets, c.Name)
	case record.TypeExpression:
		delete(g.patterns, c.Name)
		g.topics = nil
	case record.TypeMember:
		g.drop(c.Name)
	case record.TypeCurrent:
		if old := g.members[c.Name]; old != nil {
			m := *old
			m.Epoch, m.Previous, m.State, m.Assigned, m.Revoking = leaveEpoch, leaveEpoch, Stable, nil, nil
			g.put(&m)
		}
	}
	return true
}

// member returns a copy of a member, or a new one.
func (g *Group) member(id string) Member {
	if m := g.members[id]; m != nil {
		return *m
	}
	return Member{ID: id, Previous: leaveEpoch, Pattern: new(string)}
}
