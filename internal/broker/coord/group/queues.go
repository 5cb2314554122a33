// SPDX-License-Identifier: Apache-2.0

package group

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/config/dlq"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/internaltopic"
)

// A queue has its share group, and that group has a start offset in each of the queue's partitions.
//
// A queue is a topic whose retention waits for a share group. If that group came into being only with its first worker, an ordinary
// consumer could take its name before, commit the jobs, and lock the workers out. And a partition without a start offset has no lag.
//
// A client cannot close these gaps: it may set offsets only while the group has no members, it would race with the workers, and it may
// be interrupted. So the coordinator derives the group from the metadata:
//
//  1. A group that a topic names, that does not exist, and whose settings name a dead-letter topic, is created as a share group. Only
//     share groups have that setting, and no group of another type is created with that name.
//  2. A share group gets the start of the log as its start offset in each partition of a naming topic in which it has none.
//
// Both are checked when the shard is loaded, when the metadata changes, and when a named group changes. So a deleted group comes back
// for as long as a topic names it. The records are those that a reset of the offsets writes.
//
// Differs from Kafka, whose retention waits for no group.
//
// If a leader does not answer, the start offset is 0. Mirrors and topics that are being restored are left out.

// queues are the topics that name groups of the shard in gregor.retention.groups.
type queues struct {
	// partition is the shard's partition of __consumer_offsets.
	partition int32
	// byGroup has the naming topics of each group in order, as of the shard's metadata.
	byGroup map[string][]string
	// checkAt is when Tick calls startQueues. It is zero while nothing is known to be missing.
	checkAt time.Time
}

// atOnce is a time that has always passed.
var atOnce = time.Unix(0, 0)

// NewOfPartition is New for the shard of a given partition, which decides for which queues the shard creates groups.
func NewOfPartition(cfg *Config, partition int32) *Shard {
	s := New(cfg)
	s.queues.partition = partition
	return s
}

// coordinates tells whether a group id belongs to this shard, whether or not there is such a group.
func (s *Shard) coordinates(id string) bool {
	t := s.image.Topic(internaltopic.Offsets)
	return t != nil && t.Len() > 0 && coord.PartitionFor(id, int32(t.Len())) == s.queues.partition
}

// noteQueues follows a change of the metadata.
func (s *Shard) noteQueues(c coord.MetadataChange) {
	if c.IsFirst() {
		s.queues.byGroup = map[string][]string{}
		for topic, settings := range s.image.ConfigsOf(meta.TopicResource) {
			s.noteNames(topic, nil, settings)
		}
	}
	for _, r := range c.Configs {
		if r.Type == meta.TopicResource {
			s.noteNames(r.Name, c.Old.Settings(r.Type, r.Name), c.New.Settings(r.Type, r.Name))
		}
	}
	if len(s.queues.byGroup) > 0 {
		s.queues.checkAt = atOnce
	}
}

// noteNames updates queues.byGroup after a change of a topic's settings.
func (s *Shard) noteNames(topic string, before, after meta.Settings) {
	byGroup := s.queues.byGroup
	for _, id := range before.RetentionGroups() {
		byGroup[id] = slices.DeleteFunc(byGroup[id], func(name string) bool { return name == topic })
		if len(byGroup[id]) == 0 {
			delete(byGroup, id)
		}
	}
	for _, id := range after.RetentionGroups() {
		if s.coordinates(id) {
			at, _ := slices.BinarySearch(byGroup[id], topic)
			byGroup[id] = slices.Insert(byGroup[id], at, topic)
		}
	}
}

// isForQueue tells whether only a share group may be created with the id. A topic may name a group of any type, so the dead-letter topic
// is what shows that a share group is meant. Requests are served before timers, so a consumer could otherwise take the name before
// startQueues does. The name is also kept while the queue is a mirror or is being restored.
func (s *Shard) isForQueue(id string) bool {
	return s.queues.byGroup[id] != nil && s.image.Feature("share.version") > 0 &&
		deadLetterTopic(s.image.Settings(meta.GroupResource, id)) != ""
}

// errForQueue is the refusal of a request that would create a group of another type with such an id.
func errForQueue(id string) error {
	return apierror.New(kerr.GroupIDNotFound, "Group %s is the share group of a queue.", id)
}

func (q *queues) groupChanged(id string) {
	if q.byGroup[id] != nil {
		q.checkAt = atOnce
	}
}

// startQueues returns the decision of the first group that lacks something. The next Tick continues with the others.
func (s *Shard) startQueues(now time.Time) coord.Result {
	q := &s.queues
	q.checkAt = time.Time{}
	if s.image.Feature("share.version") == 0 {
		return coord.Result{}
	}

	for _, id := range slices.Sorted(maps.Keys(q.byGroup)) {
		var retryAt time.Time
		r := s.DecideShare(id, s.isForQueue(id), func(g *sharegroup.Group) (r coord.Result) {
			r, retryAt = g.StartQueues(now, q.byGroup[id])
			return r
		})
		if !retryAt.IsZero() && (q.checkAt.IsZero() || retryAt.Before(q.checkAt)) {
			q.checkAt = retryAt
		}
		// If the records are written, groupChanged asks for the next check. Otherwise that waits for checkAt.
		if len(r.Records) > 0 {
			return r
		}
	}
	return coord.Result{}
}

func deadLetterTopic(ofGroup meta.Settings) string {
	value, _ := ofGroup.Get(dlq.GroupTopic)
	return config.Text(value)
}
