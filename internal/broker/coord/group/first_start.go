// SPDX-License-Identifier: Apache-2.0

package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/meta"
)

// A new group starts at the log start in each topic whose retention waits for that group.
//
// With auto.offset.reset=latest, its consumers would skip the records that were kept for them, and their first commit would let
// retention delete these records. Offsets cannot be committed when the topic names the group, because they would make it a consumer
// group, and lock share workers out. Offset 0 is not enough either: below the log start, a consumer is reset to the end.
//
//  1. The join that creates the group also writes a provisional offset of -1 for each partition. A commit replaces it like any other.
//  2. The first OffsetFetch for such a partition asks its leader, and stores the log start (OpenStarts, SetStarts).
//  3. A group that never commits would read the same records at each restart. So its provisional offsets are deleted when its last
//     member leaves, provided that there were records to commit. A member that crashes does not leave, so its successor starts again.
//  4. The empty group does not expire while a topic names it, because it would then be new again.
//
// For example, a topic has the offsets 40 to 99 in two partitions. The first consumer gets 40 for both, commits 70 in one, and stops.
// The next consumer gets 70 and 40. Had the first one stopped without any commit, the next one would follow auto.offset.reset.
//
// Differs from Kafka, whose retention does not wait for groups.

// provisional tells whether the coordinator has written an offset for the first start of a group. The values are stored in the log.
type provisional uint8

const (
	notProvisional provisional = iota
	// beforeNoRecord means that the partition has not been seen to contain a record, so there may have been nothing to commit.
	beforeNoRecord
	beforeRecords
)

// firstCommitPatience is how long after the first start a member must leave to show that the group never commits, if other members
// remain. A group with rolling restarts never becomes empty.
const firstCommitPatience = time.Hour

// lacksStart tells whether the offset is provisional, and the leader has not told the log start yet.
func (o *Offset) lacksStart() bool { return o.provisional != notProvisional && o.Offset < 0 }

// topicsWaitingFor returns the topics whose retention waits for a group. Mirrors and restores bring their own offsets.
func (s *Shard) topicsWaitingFor(group string) (topics []*meta.Topic) {
	for _, name := range s.queues.byGroup[group] {
		if t := s.image.Topic(name); t != nil && !s.image.Importing(name) {
			topics = append(topics, t)
		}
	}
	return topics
}

// firstOffsets returns the provisional offsets of a group that a join creates.
func (s *Shard) firstOffsets(now time.Time, group string) (records []coord.Record) {
	for _, t := range s.topicsWaitingFor(group) {
		o := Offset{
			Offset: -1, LeaderEpoch: -1, CommittedAt: s.stamp(now), ExpiresAt: -1, TopicID: t.ID, TopicSize: int32(t.Len()),
			provisional: beforeNoRecord,
		}
		for partition := range t.Partitions() {
			records = append(records, offsetRecord(group, t.Name, partition, o))
		}
	}
	return records
}

// withFirstOffsets adds firstOffsets to the records that create a consumer or streams group.
func (s *Shard) withFirstOffsets(now time.Time, group string, r coord.Result) coord.Result {
	if offsets := s.firstOffsets(now, group); len(offsets) > 0 {
		r.Records, r.Divisible = append(r.Records, offsets...), true
	}
	return r
}

// hasCommitted tells whether the group has an offset, written or pending, that is not provisional.
func (e *entry) hasCommitted() bool {
	for _, slots := range e.topics {
		for _, sl := range slots {
			if len(sl.pending) > 0 || (sl.written != nil && sl.written.provisional == notProvisional) {
				return true
			}
		}
	}
	return false
}

// LogStart is what a group needs to know of a partition for its first start.
type LogStart struct {
	Topic     string
	Partition int32
	// Offset is -1 while the log start is unknown.
	Offset     int64
	HasRecords bool
}

// OpenStarts returns the partitions of a request about which their leaders are to be asked: those whose log start is unknown, and,
// until the group commits, those that were empty.
func (s *Shard) OpenStarts(v View, req *kmsg.OffsetFetchRequestGroup) (open []LogStart) {
	e := s.groups[req.Group]
	if e == nil {
		return nil
	}
	add := func(topic string, partition int32, sl *slot) {
		if sl == nil || len(sl.pending) > 0 {
			return
		}
		if o := v.of(sl); o != nil && o.provisional == beforeNoRecord && o.TopicID == idOf(s.image, topic) {
			open = append(open, LogStart{Topic: topic, Partition: partition, Offset: o.Offset})
		}
	}

	if req.Topics == nil {
		e.eachSlot(add)
	}
	for _, asked := range req.Topics {
		topic := asked.Topic
		if t := s.image.TopicByID(asked.TopicID); t != nil {
			topic = t.Name
		}
		for _, partition := range asked.Partitions {
			add(topic, partition, e.topics[topic][partition])
		}
	}

	if len(open) > 0 && e.hasCommitted() {
		open = slices.DeleteFunc(open, func(l LogStart) bool { return l.Offset >= 0 })
	}
	return open
}

// SetStarts stores what the leaders have told, and answers with true. It replaces no offset that was committed meanwhile.
func (s *Shard) SetStarts(group string, starts []LogStart) coord.Result {
	r := coord.Result{Reply: true, Divisible: true}
	for _, start := range starts {
		old := s.Fetch(Written, group, start.Topic, idOf(s.image, start.Topic), start.Partition)
		if old == nil || old.provisional != beforeNoRecord || s.Unstable(group, start.Topic, start.Partition) {
			continue
		}

		o := *old
		o.Offset = max(o.Offset, start.Offset)
		if start.HasRecords {
			o.provisional = beforeRecords
		}
		if o != *old {
			r.Records = append(r.Records, offsetRecord(group, start.Topic, start.Partition, o))
		}
	}
	return r
}

// leaving lets a group decide on a request by which members may leave. If some have left, it then calls endFirstStart.
func (s *Shard) leaving(group string, decide func() coord.Result) coord.Result {
	e := s.groups[group]
	if e == nil || e.group == nil || len(e.topics) == 0 || e.hasCommitted() {
		return decide()
	}
	before := e.group.Size()
	r := decide()
	then := r.OnCommitted
	r.OnCommitted = func(now time.Time, written bool, err error) (next coord.Result) {
		if then != nil {
			next = then(now, written, err)
		}
		hasLeft := err == nil && s.groups[group] == e && e.group != nil && e.group.Size() < before
		if hasLeft && len(next.Records) == 0 {
			end := s.endFirstStart(now, e)
			next.Records, next.Notes = end.Records, append(next.Notes, end.Notes...)
			next.Applied, next.Divisible = false, true
		}
		return next
	}
	return r
}

// endFirstStart deletes the provisional offsets of a group whose members have had records, and leave without a commit.
func (s *Shard) endFirstStart(now time.Time, e *entry) (r coord.Result) {
	if e.hasCommitted() {
		return r
	}
	neverCommits := false
	e.each(Written, func(topic string, partition int32, o *Offset) {
		isOver := !e.group.HasMembers() || s.stamp(now)-o.CommittedAt >= firstCommitPatience.Milliseconds()
		neverCommits = neverCommits || (isOver && o.provisional == beforeRecords)
		r.Records = append(r.Records, offsetTombstone(e.id, topic, partition))
	})
	if !neverCommits {
		return coord.Result{}
	}

	r.Notes = []coord.Note{{
		Text: "group no longer starts at the oldest records", Subject: e.id, Generation: e.group.Generation(),
		Reason: "its members leave without committing an offset, so auto.offset.reset applies from now on",
	}}
	return r
}
