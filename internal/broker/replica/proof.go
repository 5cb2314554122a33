// SPDX-License-Identifier: Apache-2.0

package replica

import "gregor/internal/broker/meta"

// That the metadata do not assign a log to this broker is no reason to delete it: they may have been repaired from an older
// copy. A log is deleted only with one of these proofs, and is otherwise kept (kept.go).
//
//	P1  Its topic has a tombstone.
//	P2  Its partition has gone on without it: the leader epoch has risen, within the era of the replica's own epoch. The
//	    removal of a replica raises the epoch, and every break in the partition's history begins a new era.
//	P3  This broker has applied the very change that removed the replica, within one era.
//	P4  It has never had a record, and the metadata have its partition.
//
// Differs from Kafka, which deletes every log that the metadata do not assign.

// isObsolete tells whether a replica that a change removes from this broker may be deleted, by P1 to P3.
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

// wasReplaced is P2 and P4 for a log of a partition that has no replica here. The log of a partition without a leader may be
// the only one that can still be read.
func wasReplaced(m *meta.Partition, logEpoch int32, logEnd int64) bool {
	return m != nil && m.Leader != meta.NoLeader && (logEnd == 0 || followsFrom(m.LeaderEpoch, logEpoch))
}

func followsFrom(later, earlier int32) bool {
	return later > earlier && meta.Era(later) == meta.Era(earlier)
}

// wasRepaired tells whether a partition is older than a repair of the metadata, which raises the era of its partition epoch too.
// Its ISR may then name replicas that were removed meanwhile.
func wasRepaired(m *meta.Partition) bool { return meta.Era(m.PartitionEpoch) > 0 }

// predates tells whether a log with records is older than its partition, which was added again after the metadata had lost it.
func predates(logEpoch int32, m *meta.Partition) bool {
	return m.AddedAfterLoss() && meta.Era(logEpoch) < meta.Era(m.LeaderEpoch)
}

func partitionByID(img *meta.Image, topic meta.UUID, index int32) *meta.Partition {
	if t := img.TopicByID(topic); t != nil {
		return t.Partition(index)
	}
	return nil
}
