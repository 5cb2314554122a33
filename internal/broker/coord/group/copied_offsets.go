// SPDX-License-Identifier: Apache-2.0

package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
)

// CopiedOffset is an offset that a group has committed in another cluster.
type CopiedOffset struct {
	Topic     string
	TopicID   [16]byte
	Partition int32
	Offset    int64
	Metadata  string
}

// CommitCopies stores the offsets that a link has copied, and answers with true. It answers with false and stores
// nothing if the group works in this cluster: it has members, or one of the offsets would replace one that was not
// copied, unless that is older than replaceBefore (ms). Unchanged offsets are written again only before they expire.
//
// The leader epoch is left out. It is one of the other cluster, and a consumer would wait for a leader that has it.
func (s *Shard) CommitCopies(now time.Time, group string, offsets []CopiedOffset, replaceBefore int64) coord.Result {
	if g := s.group(group); g != nil {
		if g.HasMembers() {
			return coord.Result{Reply: false}
		}
		if g.CheckCommit(now, &kmsg.OffsetCommitRequest{Version: 9, Group: group, Generation: -1}) != nil {
			return coord.Result{Err: kerr.InconsistentGroupProtocol}
		}
	}
	r := coord.Result{Reply: true, Divisible: true}
	for _, c := range offsets {
		old := s.Fetch(Written, group, c.Topic, c.TopicID, c.Partition)
		if s.Unstable(group, c.Topic, c.Partition) || (old != nil && !old.Copied && old.CommittedAt >= replaceBefore) {
			return coord.Result{Reply: false}
		}
		fresh := old != nil && old.Copied && s.stamp(now)-old.CommittedAt < s.cfg.OffsetRetention.Milliseconds()/2
		if fresh && old.Offset == c.Offset && old.Metadata == c.Metadata {
			continue
		}
		r.Records = append(r.Records, offsetRecord(group, c.Topic, c.Partition, Offset{
			Offset: c.Offset, LeaderEpoch: -1, Metadata: c.Metadata, CommittedAt: s.stamp(now), ExpiresAt: -1, TopicID: c.TopicID,
			Copied: true,
		}))
	}
	return r
}
