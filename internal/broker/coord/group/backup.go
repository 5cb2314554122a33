// SPDX-License-Identifier: Apache-2.0

package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/meta"
)

// RestoredOffset is an offset that a group had in a backup point.
type RestoredOffset struct {
	Group     string
	Topic     meta.UUID // in this cluster
	Partition int32
	Offset    int64
	Metadata  string
}

// RestoreOffsets stores offsets in topics that are being restored, and replies with true. The groups may have
// members, because none can have read these topics yet. For the same reason it refuses other topics: a late
// request must not move a group that has begun to work.
func (s *Shard) RestoreOffsets(now time.Time, offsets []RestoredOffset) coord.Result {
	r := coord.Result{Divisible: true, Reply: true}
	for _, o := range offsets {
		t := s.image.TopicByID(o.Topic)
		if t == nil || !s.image.Restoring(o.Topic) {
			return coord.Result{Err: kerr.UnknownTopicID}
		}
		// The leader epochs of the other cluster mean nothing here.
		r.Records = append(r.Records, offsetRecord(o.Group, t.Name, o.Partition, Offset{
			Offset: o.Offset, LeaderEpoch: -1, Metadata: o.Metadata, CommittedAt: s.stamp(now), ExpiresAt: -1, TopicID: t.ID,
		}))
	}
	return r
}

// RestoreStartOffsets is RestoreOffsets for a share group, which must be empty. It replies with the
// *sharegroup.StateChange that stores the offsets.
func (s *Shard) RestoreStartOffsets(now time.Time, id string, offsets []sharegroup.StartOffset) coord.Result {
	for _, o := range offsets {
		if !s.image.Restoring(o.Topic) {
			return coord.Result{Err: kerr.UnknownTopicID}
		}
	}
	return s.DecideShare(id, true, func(g *sharegroup.Group) coord.Result { return g.ResetState(now, offsets) })
}

// awaitsRestore tells whether a request asks for offsets in a topic that is being restored. A consumer that was told
// that there are none would skip or repeat the topic's records afterwards.
func (s *Shard) awaitsRestore(req *kmsg.OffsetFetchRequestGroup) bool {
	if r := s.image.Restore(); r.State != meta.RestoreRunning || !r.Groups {
		return false
	}
	return slices.ContainsFunc(req.Topics, func(asked kmsg.OffsetFetchRequestGroupTopic) bool {
		t := s.image.Topic(asked.Topic)
		return s.image.Restoring(asked.TopicID) || (t != nil && s.image.Restoring(t.ID))
	})
}
