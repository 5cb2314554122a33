// SPDX-License-Identifier: Apache-2.0

package replica

import "gregor/internal/broker/meta"

// This file decides whether a broker may delete a log that the metadata does not assign to it.
//
// The problem. After a topic is deleted or a replica is moved, the broker must free the disk space.
// That must also work if the broker was down at the time, and learns the result only from a
// snapshot.
//
// The obvious solution is to delete every log that the current metadata does not list. But the
// metadata can be wrong: an operator may have repaired it from an older copy, which lacks recent
// topics and reassignments. Each broker would then delete its replica of those partitions, and all
// copies of the records would be gone.
//
// So the absence of an assignment is not enough. A log is deleted only with one of four proofs, and
// is otherwise kept until an operator decides (kept.go):
//
//	P1  The metadata has a tombstone for the log's topic.
//	P2  The partition has continued without this replica: its leader epoch is higher than
//	    the replica's last epoch, and in the same era.
//	P3  This broker has applied the removal of the replica as a single change, without
//	    skipping a version of the metadata, and the era has stayed the same.
//	P4  The log has never had a record, and the metadata has its partition.
//
// An era is a range of 2^20 leader epochs (meta.Era). A partition jumps to the next era whenever
// its history in the metadata breaks, for example by a repair. So within one era, the metadata of a
// higher epoch includes every change that was made in the lower epochs. The removal of a replica
// raises the epoch, which makes P2 work.
//
// The question arises on two occasions:
//
//   - New metadata removes a replica that this broker hosts (Table.giveUpLog). The replica's last
//     epoch is then taken from the previous metadata.
//   - The broker finds a log on disk that no partition uses (Table.clearName). The last epoch is
//     then read from the log. P3 cannot apply, and P2 and P4 count only if the partition has a
//     leader.
//
// For example, broker 3 returns with a log whose last epoch is 7, and is no longer a replica. If
// the partition has a leader in epoch 9, the replica was moved away and P2 allows the deletion. If
// the epoch is 1,048,576, which begins the next era, the metadata was repaired. Broker 3 may then
// have the newest records, and keeps the log.
//
// Differs from Kafka, which deletes every log that the metadata does not assign.

// isObsolete reports whether a replica that the change d removes from this broker can be deleted:
// its topic was deleted (P1), the epoch has risen within its era (P2), or d is the single change
// that removed the replica (P3).
func isObsolete(d *meta.Delta, topic meta.UUID, index int32) bool {
	if d.New.WasDeleted(topic) {
		return true
	}
	before, after := partitionByID(d.Old, topic, index), partitionByID(d.New, topic, index)
	if before == nil || after == nil {
		return false
	}

	applied := d.New.Version() == d.Old.Version()+1 && meta.Era(before.LeaderEpoch) == meta.Era(after.LeaderEpoch)
	return applied || followsFrom(after.LeaderEpoch, before.LeaderEpoch)
}

// wasReplaced reports whether a log that is no longer assigned to this broker can be deleted: its
// partition has a leader, and has a later epoch in the same era (P2) or the log is empty (P4).
// Without a leader, this log may be the only copy that can still be read.
func wasReplaced(m *meta.Partition, logEpoch int32, logEnd int64) bool {
	return m != nil && m.Leader != meta.NoLeader && (logEnd == 0 || followsFrom(m.LeaderEpoch, logEpoch))
}

// followsFrom reports whether one leader epoch descends from another, with no break between them.
func followsFrom(later, earlier int32) bool {
	return later > earlier && meta.Era(later) == meta.Era(earlier)
}

// wasRepaired reports whether the partition existed before a repair of the metadata. A repair
// raises the era of the partition epoch too. The partition's ISR then comes from an older copy of
// the metadata, and may name replicas that were removed since.
func wasRepaired(m *meta.Partition) bool { return meta.Era(m.PartitionEpoch) > 0 }

// predates reports whether a log with records is older than its partition. That happens when the
// metadata has lost the partition, and the partition was then added to the topic again.
func predates(logEpoch int32, m *meta.Partition) bool {
	return m.AddedAfterLoss() && meta.Era(logEpoch) < meta.Era(m.LeaderEpoch)
}

func partitionByID(img *meta.Image, topic meta.UUID, index int32) *meta.Partition {
	if t := img.TopicByID(topic); t != nil {
		return t.Partition(index)
	}
	return nil
}
