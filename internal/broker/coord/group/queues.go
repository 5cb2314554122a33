// SPDX-License-Identifier: Apache-2.0

package group

import (
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/config/dlq"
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
//     share groups have that setting.
//  2. A share group gets the start of the log as its start offset in each partition of a naming topic in which it has none.
//
// Both are checked when the shard is loaded, when the metadata changes, and when a named group changes. So a deleted group comes back
// for as long as a topic names it. The records are those that a reset of the offsets writes, so every release reads them.
//
// Differs from Kafka, whose retention waits for no group.

// queues are the topics that name groups of the shard in gregor.retention.groups.
type queues struct {
	// partition is the shard's partition of __consumer_offsets.
	partition int32
	// byGroup has the naming topics of each group, as of the shard's metadata.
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

func namedGroups(settings meta.Settings) []string {
	value, _ := settings.Get(config.TopicRetentionGroups)
	return config.RetentionGroups(value)
}

// noteQueues follows a change of the metadata.
func (s *Shard) noteQueues(c coord.MetadataChange) {
	names := func(r meta.Resource) bool {
		return len(namedGroups(c.Old.Settings(r.Type, r.Name)))+len(namedGroups(c.New.Settings(r.Type, r.Name))) > 0
	}
	if c.IsFirst() || slices.ContainsFunc(c.Configs, names) {
		s.queues.byGroup = map[string][]string{}
		for r, settings := range s.image.Configs() {
			for _, id := range namedGroups(settings) {
				if r.Type == meta.TopicResource && s.coordinates(id) {
					s.queues.byGroup[id] = append(s.queues.byGroup[id], r.Name)
				}
			}
		}
	}
	if len(s.queues.byGroup) > 0 {
		s.queues.checkAt = atOnce
	}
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
		r := s.DecideShare(id, deadLetterTopic(s.image.Settings(meta.GroupResource, id)) != "", func(g *sharegroup.Group) (r coord.Result) {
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
	return strings.TrimSpace(value)
}
