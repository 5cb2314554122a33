// SPDX-License-Identifier: Apache-2.0

package sharegroup

import (
	"bytes"
	"maps"
	"slices"

	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/meta"
)

// topics tells for which partitions the share coordinators have a state of the group. Partitions are
// listed as initializing before their state is created, and topics as deleting until theirs is gone,
// so that a failure leaves no state of which the group does not know.
type topics struct{ initializing, initialized, deleting partitionSet }

// partitionSet has the ascending partitions of each topic. The slices are immutable.
type partitionSet map[meta.UUID][]int32

func readTopics(v *record.ShareTopics) topics {
	read := func(list []record.ShareTopic) partitionSet {
		set := partitionSet{}
		for _, t := range list {
			set[t.TopicID] = sortedSet(t.Partitions)
		}
		return set
	}
	return topics{read(v.Initializing), read(v.Initialized), read(v.Deleting)}
}

// editTopics writes the group's topics as edit leaves them, without deleted ones. The share
// coordinators delete the state of these by themselves.
func (s *step) editTopics(edit func(topics)) {
	t := topics{maps.Clone(s.topics.initializing), maps.Clone(s.topics.initialized), maps.Clone(s.topics.deleting)}
	edit(t)
	img := s.image()
	s.write("", &record.ShareTopics{
		Initializing: t.initializing.list(img), Initialized: t.initialized.undeleted(img), Deleting: t.deleting.list(img),
	})
}

// existing returns the ids of the topics that exist and may have state, ascending.
func (t topics) existing(img *meta.Image) (ids []meta.UUID) {
	for _, x := range slices.Concat(t.initializing.list(img), t.initialized.list(img), t.deleting.list(img)) {
		ids = append(ids, x.TopicID)
	}
	slices.SortFunc(ids, compareIDs)
	return slices.Compact(ids)
}

// list returns those of the topics that exist, ascending by id.
func (s partitionSet) list(img *meta.Image) (all []record.ShareTopic) {
	for _, id := range slices.SortedFunc(maps.Keys(s), compareIDs) {
		if t := img.TopicByID(id); t != nil {
			all = append(all, record.ShareTopic{TopicID: id, Name: t.Name, Partitions: s[id]})
		}
	}
	return all
}

// undeleted is list with the topics that are missing without a tombstone, which have no name. If such a topic is adopted, a
// new initialization would reset the group's position in it.
func (s partitionSet) undeleted(img *meta.Image) (all []record.ShareTopic) {
	for _, id := range slices.SortedFunc(maps.Keys(s), compareIDs) {
		if t := img.TopicByID(id); t != nil {
			all = append(all, record.ShareTopic{TopicID: id, Name: t.Name, Partitions: s[id]})
		} else if !img.WasDeleted(id) {
			all = append(all, record.ShareTopic{TopicID: id, Partitions: s[id]})
		}
	}
	return all
}

func (s partitionSet) has(topic meta.UUID, index int32) bool {
	_, ok := slices.BinarySearch(s[topic], index)
	return ok
}

// add adds partitions, which may be in any order.
func (s partitionSet) add(more map[meta.UUID][]int32) {
	for id, indexes := range more {
		s[id] = sortedSet(slices.Concat(s[id], indexes))
	}
}

func (s partitionSet) subtract(other partitionSet) {
	for id, indexes := range s {
		s[id] = slices.DeleteFunc(slices.Clone(indexes), func(i int32) bool { return other.has(id, i) })
		if len(s[id]) == 0 {
			delete(s, id)
		}
	}
}

func compareIDs(a, b meta.UUID) int { return bytes.Compare(a[:], b[:]) }
