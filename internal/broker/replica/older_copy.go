// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"gregor/internal/broker/replica/partition"
	"gregor/internal/broker/storage"
)

// This file handles a replica whose folder was replaced by an older copy after a kill or a power cut.
//
// After a clean stop, the catalogue proves which leader epochs the log had, and a repair fills in the rest
// (storage/replaced_folder.go). Without it, the replica knows neither the epochs of the missing records, nor whether the last
// records of the copy were ever committed. As the leader, it would tell the others to truncate what it lacks. So it reports
// its log as gone, and in an unclean election it counts only up to the end of the copy. As a follower it truncates its log
// there, and the usual comparison with the leader then finds any records that were not committed.

// noteOlderCopy reports whether the recovery of the log has found an older copy.
func (p *Partition) noteOlderCopy(log *storage.Log) bool {
	r := log.Recovery()
	if r.OlderCopy {
		p.olderCopyEnd.Store(new(max(r.Damage[0].Offset, log.Start())))
		return true
	}
	if !r.DamagedEnd {
		return false
	}

	// An earlier start may have found the copy, and have ended before it could register.
	from, isUnknown := log.UnknownEpochFrom()
	if isUnknown {
		p.olderCopyEnd.Store(&from)
	}
	return isUnknown
}

// prepareLog removes what a follower cannot rely on. The fetcher calls it before each fetch of the partition's records.
func (p *Partition) prepareLog(epoch int32) error {
	if err := p.restartIfLost(epoch); err != nil {
		return err
	}

	end := p.olderCopyEnd.Load()
	if end == nil {
		return nil
	}
	if err := p.keepTruncated(epoch, *end); err != nil {
		return err
	}
	err := p.truncate(epoch, func(f *partition.Follower, log *storage.Log) (func() error, error) {
		return cutAt(f, log, min(*end, log.End())), nil
	})
	if err == nil {
		p.olderCopyEnd.Store(nil)
	}
	return err
}
