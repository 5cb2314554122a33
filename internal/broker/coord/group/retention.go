// SPDX-License-Identifier: Apache-2.0

package group

import (
	"slices"
	"strings"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/classic"
	"gregor/internal/broker/meta"
	"gregor/internal/config/dlq"
)

// An offset must not expire while its owner exists.
//
// The time of the commit does not tell whether an offset is still needed, because many clients commit only what has changed. A
// partition that has been quiet for a week would lose its offset as soon as its consumer restarts. A time in memory is not enough
// either: each new coordinator would have to shorten the retention, or to begin it again.
//
// So the coordinator renews offsets: it writes the same offset again with Offset.RenewedAt, from which the retention then counts.
// The shard's loop renews the written offset, so a renewal cannot undo a reset or a deletion. Offsets are renewed
//
//  1. once, when a check finds that a consumer or streams group has become empty, or is no longer empty. Offset.EmptyEpoch tells
//     the next coordinator that this is done. The epoch also reveals members that came and went between two checks. A classic
//     group needs no such renewal, because its own record tells when it became empty.
//  2. regularly while a member subscribes to the topic. That covers the restart of the only subscriber in a group with other members.
//  3. regularly while a restore or a link holds them for consumers that cannot work here yet.
//  4. regularly while an owner that is no member asks for it, such as the worker of a stopped sink (KeepOffsets).
//  5. regularly if they are the position of a redrive, whose command may not run for months.
//  6. regularly while their topic names the group in gregor.retention.groups. A group that lost its offsets could begin at the end,
//     and the records that have waited for it would then count as finished.
//
// For example, a group commits on day 0 and runs until day 30, with a retention of 7 days. Its offset is renewed every day, and once
// more at the first check after the stop. It expires on day 37, however often the coordinator changes.
//
// Differs from Kafka, where the offsets of an empty consumer or streams group expire by the time of their commit alone, and those
// of an empty classic group by the time at which it became empty alone.
//
// The regular renewals happen renewalsPerRetention times within the retention. After they end, at least about
// six sevenths of the retention remain.
//
// A link's copy is no longer renewed once it counts as abandoned (awaitsImport). If the link writes no other
// offsets of that topic to the same coordinator, a group that the source has deleted looks like an outage of
// the source, and stays until the promotion.
//
// A consumer or streams group that is found empty at least once within each retention also keeps its offsets in
// topics that it has given up.
//
// Other clients that assign partitions themselves are unknown to the coordinator. Their offsets count from the
// commit, as in Kafka.
//
// A commit with a retention of its own (OffsetCommit 2 to 4) is never renewed. Backups and links copy such an
// offset without its retention.

// renewalsPerRetention is how often an offset in use is written again within one retention. By default, that is once a day.
const renewalsPerRetention = 7

func (s *Shard) renewalInterval() time.Duration { return s.cfg.OffsetRetention / renewalsPerRetention }

// stamp returns the time to store with a commit or a renewal (ms). Another coordinator may expire the offset by that time.
func (s *Shard) stamp(now time.Time) int64 { return s.cfg.Clock.Stamp(now).UnixMilli() }

// retainedSince returns the later of the offset's commit and its renewal (ms).
func (o *Offset) retainedSince() int64 { return max(o.CommittedAt, o.RenewedAt) }

// expired tells whether the retention of an offset is over. emptySince is the time of Group.Retention. Old clients set the time of
// expiry themselves.
func (s *Shard) expired(now steady.Time, emptySince int64, o *Offset) bool {
	if o.ExpiresAt >= 0 {
		return now.UnixMilli() >= o.ExpiresAt
	}
	return now.UnixMilli()-max(emptySince, o.retainedSince()) >= s.cfg.OffsetRetention.Milliseconds()
}

func (s *Shard) isRenewalDue(now time.Time, since int64) bool {
	return s.stamp(now)-since >= s.renewalInterval().Milliseconds()
}

// emptyEpoch returns the epoch of a consumer or streams group without members, and 0 for any other group.
func emptyEpoch(g Group) int32 {
	if _, hasEpochs := g.(recorded); hasEpochs && !g.HasMembers() {
		return g.Generation()
	}
	return 0
}

// isRenewedAt tells whether an offset of the topic was renewed while the group was empty at this epoch.
func (e *entry) isRenewedAt(epoch int32, topic string) bool {
	for _, sl := range e.topics[topic] {
		if sl.written != nil && sl.written.EmptyEpoch == epoch {
			return true
		}
	}
	return false
}

// needsRenewal tells whether a check renews an offset. newestCopies is the result of the method of that name.
func (s *Shard) needsRenewal(now time.Time, e *entry, topic string, o *Offset, newestCopies map[string]int64) bool {
	if o.ExpiresAt >= 0 {
		return false
	}
	g := e.group
	if o.EmptyEpoch != emptyEpoch(g) {
		return true
	}
	if !s.isRenewalDue(now, o.retainedSince()) {
		return false
	}

	isOfRedrive := strings.HasSuffix(e.id, dlq.RedriveSuffix) && s.image.Topic(topic) != nil
	return isOfRedrive || g.Subscribes(topic) || s.awaitsImport(topic, o, newestCopies[topic]) || s.isNamedBy(topic, e.id)
}

// isNamedBy tells whether the retention of a topic waits for a group.
func (s *Shard) isNamedBy(topic, group string) bool {
	return slices.Contains(s.image.Settings(meta.TopicResource, topic).RetentionGroups(), group)
}

// awaitsImport tells whether an offset is held for the time after a restore or a promotion.
//
// A link writes its copies again as long as the source has them, but it cannot do so while it is paused or the source is away. So a
// copy counts as abandoned only if the link has gone on to write other offsets of the topic for a whole retention.
func (s *Shard) awaitsImport(topic string, o *Offset, newestCopy int64) bool {
	if o.Copied {
		return s.image.Importing(topic) && newestCopy-o.CommittedAt < s.cfg.OffsetRetention.Milliseconds()
	}
	return s.image.Restoring(o.TopicID)
}

// newestCopies returns when a link has last written an offset of each mirror (ms).
func (s *Shard) newestCopies() map[string]int64 {
	newest := map[string]int64{}
	for _, e := range s.groups {
		for topic, slots := range e.topics {
			if !s.image.Importing(topic) {
				continue
			}
			for _, sl := range slots {
				if o := sl.written; o != nil && o.Copied {
					newest[topic] = max(newest[topic], o.CommittedAt)
				}
			}
		}
	}
	return newest
}

// renewal returns the record that renews an offset. The partition must have no pending offset, which the record would replace.
func (e *entry) renewal(stamp int64, topic string, partition int32, o Offset) coord.Record {
	o.RenewedAt = max(o.retainedSince(), stamp)
	o.EmptyEpoch = emptyEpoch(e.group)
	return offsetRecord(e.id, topic, partition, o)
}

// KeepOffsets renews the offsets of a group without members, and answers with the time.Duration after which the owner is to ask
// again. It creates no group. A group with members is left alone, so that the topics that it has given up still expire.
func (s *Shard) KeepOffsets(now time.Time, id string) coord.Result {
	r := coord.Result{Reply: s.renewalInterval(), Divisible: true}
	e := s.groups[id]
	if e == nil || e.group == nil || e.group.HasMembers() {
		return r
	}

	e.each(Written, func(topic string, partition int32, o *Offset) {
		if o.ExpiresAt < 0 && s.isRenewalDue(now, o.retainedSince()) && !s.Unstable(id, topic, partition) {
			r.Records = append(r.Records, e.renewal(s.stamp(now), topic, partition, *o))
		}
	})

	// Kafka looks only at the record of an empty classic group, and may become its coordinator after a handover.
	if g, ok := e.group.(*classic.Group); ok && len(r.Records) > 0 {
		if since, expires := g.Retention(); expires && since >= 0 && s.isRenewalDue(now, since) {
			r.Records = append(r.Records, g.EmptySinceRecord(s.cfg.Clock.Stamp(now)))
		}
	}
	return r
}
