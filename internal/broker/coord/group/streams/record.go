// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/record"
)

// Apply changes the group by a record. Compaction may have removed any earlier record, so each of
// them may be the first of its group or member. It returns false if the group is deleted.
func (g *Group) Apply(c record.Change) bool {
	g.endpoints = nil
	switch v := c.Value.(type) {
	case nil:
		return g.unset(c)
	case *record.StreamsGroup:
		g.state = *v
	case *record.StreamsTopology:
		g.topology = newTopology(v)
	case *record.StreamsTargetEpoch:
		g.targetEpoch, g.targetAt = v.Epoch, v.Timestamp
	case *record.StreamsTarget:
		g.targets[c.Name] = collected(&v.Tasks, 0)
	case *record.StreamsMember:
		g.replace(c.Name).StreamsMember = *v
	case *record.StreamsCurrent:
		g.replace(c.Name).current = current{
			epoch: v.Epoch, previous: v.PreviousEpoch, state: v.State,
			assigned: collected(&v.Assigned, v.Epoch), revoking: collected(&v.PendingRevocation, v.Epoch),
		}
	}
	return true
}

// unset applies a tombstone.
func (g *Group) unset(c record.Change) bool {
	switch c.Type {
	case record.TypeStreamsGroup:
		return false
	case record.TypeStreamsTopology:
		g.topology = nil
	case record.TypeStreamsTargetEpoch:
		g.targetEpoch, g.targetAt = -1, 0
	case record.TypeStreamsTarget:
		delete(g.targets, c.Name)
	case record.TypeStreamsMember:
		delete(g.members, c.Name)
	case record.TypeStreamsCurrent:
		if g.members[c.Name] != nil {
			g.replace(c.Name).current = current{state: stable}
		}
	}
	return true
}

// replace puts a copy in the place of a member, or a new one, for the caller to change.
func (g *Group) replace(id string) *member {
	m := member{id: id, current: current{state: stable}}
	if old := g.members[id]; old != nil {
		m = *old
	}
	g.members[id] = &m
	return &m
}

// Tombstones delete all records of the group.
func (g *Group) Tombstones() []coord.Record {
	s := g.step(time.Time{})
	for _, m := range g.sorted() {
		s.deleteMember(m.id)
	}
	for _, id := range slices.Sorted(maps.Keys(s.targets)) { // of members whose other records are lost
		s.delete(id, record.TypeStreamsTarget)
	}
	s.delete("", record.TypeStreamsTargetEpoch, record.TypeStreamsGroup, record.TypeStreamsTopology)
	return s.result.Records
}

// step is a decision in progress. From its first record on, its Group is a copy to which the records
// are applied, so that later parts of the decision see the earlier ones. The group itself changes only
// when they are in the log.
type step struct {
	*Group
	now    time.Time
	set    Settings
	result coord.Result
}

func (g *Group) step(now time.Time) *step { return &step{Group: g, now: now, set: g.settings()} }

func (s *step) change(c record.Change) {
	if len(s.result.Records) == 0 {
		draft := *s.Group
		draft.members, draft.targets = maps.Clone(s.members), maps.Clone(s.targets)
		s.Group = &draft
	}
	key, value := c.Encode()
	s.result.Records = append(s.result.Records, coord.Record{Key: key, Value: value})
	s.Apply(c)
}

// write adds a record of a member, or of the group if the id is "".
func (s *step) write(id string, v record.Value) {
	s.change(record.Change{Type: v.Type(), Group: s.id, Name: id, Value: v})
}

func (s *step) delete(id string, types ...record.Type) {
	for _, t := range types {
		s.change(record.Change{Type: t, Group: s.id, Name: id})
	}
}

func (s *step) deleteMember(id string) {
	s.delete(id, record.TypeStreamsCurrent, record.TypeStreamsTarget, record.TypeStreamsMember)
}

func (s *step) writeCurrent(id string, c current) {
	s.write(id, &record.StreamsCurrent{
		Epoch: c.epoch, PreviousEpoch: c.previous, State: c.state,
		Assigned: c.assigned.listed(true), PendingRevocation: c.revoking.listed(true),
	})
}

func (s *step) writeTarget(id string, ts tasks) {
	s.write(id, &record.StreamsTarget{Tasks: ts.listed(false)})
}

// writeTargetEpoch declares the targets to be those for the group epoch.
func (s *step) writeTargetEpoch(at int64) {
	s.write("", &record.StreamsTargetEpoch{TargetEpoch: record.TargetEpoch{Epoch: s.state.Epoch, Timestamp: at}})
}

func (s *step) note(text, member, reason string) {
	note := coord.Note{Text: text, Subject: s.id, Member: member, Generation: s.state.Epoch, Reason: reason}
	s.result.Notes = append(s.result.Notes, note)
}

// sameValue tells whether two values are stored as the same bytes.
func sameValue(a, b record.Value) bool {
	_, x := record.Change{Value: a}.Encode()
	_, y := record.Change{Value: b}.Encode()
	return bytes.Equal(x, y)
}
