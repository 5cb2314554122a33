// SPDX-License-Identifier: Apache-2.0

package group

import (
	"slices"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/meta"
)

var _ coord.MetadataFollower = (*Shard)(nil)

// MetadataLoaded sets the metadata when the shard is loaded.
func (s *Shard) MetadataLoaded(img *meta.Image) {
	s.image = img
	s.cluster.Image = img
	s.cluster.NewTopics = img.Version()
}

// MetadataChanged sets the new metadata, lets offsets follow their topics, and tells
// groups about their topics.
func (s *Shard) MetadataChanged(now time.Time, c coord.MetadataChange) coord.Result {
	s.image, s.cluster.Image = c.New, c.New
	s.noteQueues(c)

	r := s.followTopics(c)
	if s.noteAddedPartitions(c) {
		// These offsets precede the new assignments in the log, which would hide the growth from a later coordinator.
		starts := s.startAddedPartitions(now)
		r.Records = append(r.Records, starts.Records...)
		r.OnCommitted, r.Divisible = starts.OnCommitted, true
	}

	var changed []string
	for t := range c.TopicChanges() {
		if t.Old == nil || t.Recreated() {
			s.cluster.NewTopics = c.New.Version()
		}
		if concernsAssignments(t) {
			changed = append(changed, t.Name)
		}
	}
	if len(changed) == 0 {
		return r
	}
	for _, id := range s.sorted() {
		e := s.groups[id]
		if g, ok := e.group.(recorded); ok && slices.ContainsFunc(changed, g.Subscribes) {
			x := s.decided(e, g, g.TopicsChanged(now))
			r.Records, r.Notes = append(r.Records, x.Records...), append(r.Notes, x.Notes...)
			r.Effects, r.Divisible = append(r.Effects, x.Effects...), true
		}
	}
	return r
}

// concernsAssignments tells whether the topic has other partitions, or replicas on other brokers.
func concernsAssignments(t meta.TopicChange) bool {
	if t.Old == nil || t.New == nil || t.Recreated() || t.Old.Len() != t.New.Len() {
		return true
	}
	for _, p := range t.Partitions() {
		if !slices.Equal(p.Old.Replicas, p.New.Replicas) {
			return true
		}
	}
	return false
}

// Metadata is the present metadata of the cluster.
func (s *Shard) Metadata() *meta.Image { return s.image }
