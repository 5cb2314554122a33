// SPDX-License-Identifier: Apache-2.0

package group

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/meta"
)

// A topic that is missing from the metadata may have been lost by a repair, and may be adopted under its former id. So an
// offset follows the id of its topic:
//
//	the topic has a tombstone                 the offset is deleted
//	the topic is missing                      the offset stays, until it expires or its group is deleted
//	... and another topic has taken its name  the offset moves to keptName, where no commit overwrites it
//	the topic is back, under any name         the offset moves to that name
//
// No request gets an offset for a topic with another id. A move is an ordinary commit and a tombstone.
//
// Differs from Kafka, which deletes the offsets of every topic that leaves the metadata.

// keptPrefix begins no topic's name, because of the colon.
const keptPrefix = "kept:"

// keptName takes the place of the name in the keys of a missing topic's offsets.
func keptName(topic meta.UUID) string { return keptPrefix + meta.FormatUUID(topic) }

// topicID returns the id of the topic for which an offset under a name was committed. It is zero if the record has none.
func (o *Offset) topicID(name string) meta.UUID {
	if text, isKept := strings.CutPrefix(name, keptPrefix); isKept {
		id, _ := meta.ParseUUID(text) // Only keptName makes such names.
		return id
	}
	return o.TopicID
}

// BelongsTo tells whether an offset under a name is one of the topic that has this name now. id is zero if there is no such topic.
func (o *Offset) BelongsTo(name string, id meta.UUID) bool {
	own := o.topicID(name)
	return own == id || own == meta.UUID{}
}

// idOf returns the zero id if there is no such topic.
func idOf(img *meta.Image, topic string) meta.UUID {
	if t := img.Topic(topic); t != nil {
		return t.ID
	}
	return meta.UUID{}
}

// followTopics returns the records that delete and move offsets after a change of the metadata.
func (s *Shard) followTopics(c coord.MetadataChange) coord.Result {
	names, all := affectedNames(c)
	if len(names) == 0 && !all {
		return coord.Result{}
	}

	r := coord.Result{Divisible: true}
	for _, group := range s.sorted() {
		var moves []offsetMove
		topics := s.groups[group].topics
		if all {
			names = slices.Sorted(maps.Keys(topics))
		}
		for _, name := range names {
			for _, partition := range slices.Sorted(maps.Keys(topics[name])) {
				if m, moved := s.followTopic(c, group, name, partition); moved {
					moves = append(moves, m)
				}
			}
		}
		r.Records = append(r.Records, moveRecords(group, moves)...)
	}
	return r
}

// offsetMove takes an offset away from a name. It deletes the offset if to is empty.
type offsetMove struct {
	from, to  string
	partition int32
	offset    Offset
}

// moveRecords first writes the offsets of missing topics, whose places others may take, and last the tombstones. So a failure
// between two records loses nothing.
func moveRecords(group string, moves []offsetMove) []coord.Record {
	type key struct {
		topic     string
		partition int32
	}
	var kept, returned, tombstones []coord.Record
	taken := map[key]bool{}
	for _, m := range moves {
		switch {
		case strings.HasPrefix(m.to, keptPrefix):
			kept = append(kept, offsetRecord(group, m.to, m.partition, m.offset))
		case m.to != "":
			returned = append(returned, offsetRecord(group, m.to, m.partition, m.offset))
			taken[key{m.to, m.partition}] = true
		}
	}
	for _, m := range moves {
		if !taken[key{m.from, m.partition}] {
			tombstones = append(tombstones, offsetTombstone(group, m.from, m.partition))
		}
	}
	return slices.Concat(kept, returned, tombstones)
}

// affectedNames returns the names under which a change may concern offsets, or that these may be under any name.
func affectedNames(c coord.MetadataChange) (names []string, all bool) {
	if c.IsFirst() {
		return nil, true
	}

	names = slices.Clone(c.Deleted)
	for t := range c.TopicChanges() {
		if t.New == nil || (t.Old != nil && !t.Recreated()) {
			continue
		}
		for index := range t.New.Partitions() {
			if len(c.New.Adopted(t.New.ID, index)) > 0 {
				return nil, true // The metadata do not tell the name that the topic had.
			}
		}
		names = append(names, t.Name, keptName(t.New.ID))
	}
	slices.Sort(names)
	return slices.Compact(names), false
}

// followTopic decides on one offset. It returns false if the offset stays where it is.
func (s *Shard) followTopic(c coord.MetadataChange, group, name string, partition int32) (offsetMove, bool) {
	topics := s.groups[group].topics
	sl := topics[name][partition]
	m := offsetMove{from: name, partition: partition}
	switch {
	case sl.written != nil:
		m.offset = *sl.written
	case len(sl.pending) > 0:
		m.offset = *sl.pending[len(sl.pending)-1].offset
	default:
		return m, false
	}

	id := m.offset.topicID(name)
	lacksID := id == meta.UUID{}
	if lacksID && !slices.Contains(c.Deleted, name) {
		return m, false
	}
	if lacksID && !c.IsFirst() {
		id = idOf(c.Old, name)
	}

	home := name
	switch t := s.image.TopicByID(id); {
	case t != nil:
		home = t.Name
	case id == meta.UUID{} || s.image.WasDeleted(id):
		return m, true
	case lacksID || s.image.Topic(name) != nil:
		home = keptName(id)
	}
	if home == name || sl.written == nil {
		return m, false
	}

	// The topic has an offset at home already if a move was interrupted, or if the group has committed there since.
	if there := topics[home][partition]; there == nil || there.written == nil || there.written.topicID(home) != id {
		m.to, m.offset.TopicID = home, id
	}
	return m, true
}
