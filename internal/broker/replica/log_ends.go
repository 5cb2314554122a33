// SPDX-License-Identifier: Apache-2.0

package replica

import "gregor/internal/broker/meta"

// Extent tells which offsets a log has, and in which leader epoch its last record was written.
type Extent struct {
	// LastEpoch is -1 if it is unknown, if the log has never had a record, or if it has lost all.
	LastEpoch  int32
	Start, End int64
}

// ExtentWithoutLeader returns the extent of the log in a leader epoch that has no leader. It returns
// false if the replica has no log, or has not reached that epoch and so may still fetch records. It
// does not wait for a disk.
func (p *Partition) ExtentWithoutLeader(epoch int32) (Extent, bool) {
	r, log := p.role.Load(), p.log.Load()
	if log == nil || r.epoch != epoch || r.leader != meta.NoLeader || p.Unavailable() {
		return Extent{}, false
	}

	e := Extent{LastEpoch: -1, Start: log.Start(), End: log.End()}
	if p.emptyLog.Load() {
		// The log has no records. Among such logs, the one with the highest end knows most of the loss.
		e.Start = e.End
		return e, true
	}

	if end := p.olderCopyEnd.Load(); end != nil {
		e.End = min(e.End, *end)
	}
	switch {
	case e.End == 0:
	case e.Start < e.End:
		// The latest epoch would favour a replica that was elected and has written nothing.
		e.LastEpoch = log.EpochAt(e.End - 1)
	default:
		e.LastEpoch = log.LatestEpoch() // The last record is deleted or uploaded, and its epoch may be too.
	}
	return e, true
}
