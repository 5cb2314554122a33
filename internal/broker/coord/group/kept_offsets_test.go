// SPDX-License-Identifier: Apache-2.0

package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

var lostID, otherID = meta.UUID{1}, meta.UUID{2}

// topicRecords create a topic with one partition.
func topicRecords(name string, id meta.UUID) []meta.Record {
	p := meta.Partition{Replicas: []int32{1}, Dirs: make([]meta.UUID, 1), ISR: []int32{1}, Leader: 1}
	return []meta.Record{meta.TopicRecord{Name: name, ID: id}, meta.PartitionRecord{Topic: id, Partition: p}}
}

func adoptionRecords(name string, id meta.UUID) []meta.Record {
	return append(topicRecords(name, id), meta.AdoptionRecord{PartitionID: meta.PartitionID{Topic: id}, Logs: []meta.UUID{{9}}})
}

// changeImage tells the shard of the image that records make of base.
func (r *rig) changeImage(base *meta.Image, records ...meta.Record) {
	r.t.Helper()
	img, _, err := base.With(records)
	if err != nil {
		r.t.Fatal(err)
	}
	c := coord.MetadataChange{Delta: meta.Diff(r.s.image, img)}
	for t := range c.TopicChanges() {
		if t.Old != nil && (t.New == nil || t.Recreated()) {
			c.Deleted = append(c.Deleted, t.Name)
		}
	}
	r.call(func(coord.Ticket) coord.Result { return r.s.MetadataChanged(r.now, c) })
}

// loadImage is what a shard sees that has had no coordinator during the changes.
func (r *rig) loadImage(base *meta.Image, records ...meta.Record) {
	r.t.Helper()
	img, _, err := base.With(records)
	if err != nil {
		r.t.Fatal(err)
	}
	r.s.MetadataLoaded(img)
	r.call(func(coord.Ticket) coord.Result {
		return r.s.MetadataChanged(r.now, coord.MetadataChange{Delta: &meta.Delta{Old: img, New: img}})
	})
}

func (r *rig) commitFor(topic string, offset, retention int64) {
	r.t.Helper()
	err := r.commitOffset("g", "", -1, topic, 0, offset, func(q *kmsg.OffsetCommitRequest) {
		q.Topics[0].TopicID, q.RetentionTimeMillis = idOf(r.s.image, topic), retention
	})
	if err != nil {
		r.t.Fatal(err)
	}
}

// offsetOf is what a consumer of the topic with that name gets.
func (r *rig) offsetOf(topic string) int64 {
	if o := r.s.Fetch(Committed, "g", topic, idOf(r.s.image, topic), 0); o != nil {
		return o.Offset
	}
	return -1
}

func (r *rig) storedOffsets() map[string]int64 {
	stored := map[string]int64{}
	r.s.FetchAll(Committed, "g", func(topic string, _ int32, o *Offset) { stored[topic] = o.Offset })
	return stored
}

// withLostTopic has the offset 400 of a topic that the metadata have lost. A commit with a retention has no topic id in its record.
func withLostTopic(t *testing.T, retention int64) *rig {
	r := newRig(t)
	r.changeImage(meta.Empty(), topicRecords("t", lostID)...)
	r.commitFor("t", 400, retention)
	r.changeImage(meta.Empty())
	return r
}

func TestAnAdoptedTopicHasItsOffsets(t *testing.T) {
	t.Parallel()
	for _, retention := range []int64{-1, time.Hour.Milliseconds()} {
		for _, name := range []string{"t", "renamed"} {
			for _, see := range []func(*rig, *meta.Image, ...meta.Record){(*rig).changeImage, (*rig).loadImage} {
				r := withLostTopic(t, retention)
				see(r, r.s.image, adoptionRecords(name, lostID)...)
				assert.Equal(t, "the offset in "+name, r.offsetOf(name), 400)
				assert.Equal(t, "stored after the adoption as "+name, r.storedOffsets(), map[string]int64{name: 400})
			}
		}
	}
}

func TestAnotherTopicNeitherGetsNorOverwritesKeptOffsets(t *testing.T) {
	t.Parallel()
	for _, retention := range []int64{-1, time.Hour.Milliseconds()} {
		for _, see := range []func(*rig, *meta.Image, ...meta.Record){(*rig).changeImage, (*rig).loadImage} {
			r := withLostTopic(t, retention)
			see(r, r.s.image, topicRecords("t", otherID)...)
			assert.Equal(t, "the offset of the other topic", r.offsetOf("t"), -1)
			assert.Equal(t, "the offset that a request without an id gets", r.fetch(Committed, "g", "t", 0), -1)
			assert.Equal(t, "the offset under the kept name", r.fetch(Committed, "g", keptName(lostID), 0), -1)
			assert.Equal(t, "reported commits", len(r.s.Report(r.now)[0].Commits), 0)

			r.commitFor("t", 7, -1)
			assert.Equal(t, "before the move back", r.s.Fetch(Committed, "g", "t", lostID, 0).Offset, 400)
			see(r, r.s.image, append([]meta.Record{meta.RemoveTopicRecord{ID: otherID}}, adoptionRecords("t", lostID)...)...)
			assert.Equal(t, "stored after the adoption", r.storedOffsets(), map[string]int64{"t": 400})
		}
	}
}

func TestTwoTopicsExchangeTheirNameInOneChange(t *testing.T) {
	t.Parallel()
	r := withLostTopic(t, -1)
	r.changeImage(r.s.image, topicRecords("t", otherID)...)
	r.commitFor("t", 7, -1)
	r.changeImage(meta.Empty(), topicRecords("t", lostID)...)
	assert.Equal(t, "stored", r.storedOffsets(), map[string]int64{"t": 400, keptName(otherID): 7})
}

func TestATombstoneDeletesOffsets(t *testing.T) {
	t.Parallel()
	for _, see := range []func(*rig, *meta.Image, ...meta.Record){(*rig).changeImage, (*rig).loadImage} {
		r := newRig(t)
		r.changeImage(meta.Empty(), topicRecords("t", lostID)...)
		r.commitFor("t", 400, -1)
		see(r, r.s.image, meta.RemoveTopicRecord{ID: lostID})
		assert.Equal(t, "stored", r.storedOffsets(), map[string]int64{})
	}
}

func TestKeptOffsetsExpireAndGoWithTheirGroup(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*rig){
		"expiry":   func(r *rig) { r.pass(2 * time.Hour) },
		"deletion": func(r *rig) { r.call(func(coord.Ticket) coord.Result { return r.s.DeleteGroups([]string{"g"}) }) },
	} {
		r := withLostTopic(t, -1)
		r.changeImage(r.s.image, topicRecords("t", otherID)...)
		end(r)
		assert.Equal(t, "groups after the "+name, len(r.s.groups), 0)
	}
}
