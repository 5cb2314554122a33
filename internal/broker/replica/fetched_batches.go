// SPDX-License-Identifier: Apache-2.0

package replica

import "gregor/internal/protocol/batch"

// A leader sends the bytes of the last seconds without reading them, so a follower can get damage
// that the leader does not know of. The checksum shows most of it, but not a wrong base offset or
// leader epoch. So a follower takes a batch as it comes only if it continues the log: at the next
// offset, and in the same epoch. Any other batch may be right too, after compaction or an election,
// but it is taken only from a fetch that has made the leader check it. If it was damaged, the leader
// thereby learns of that, and repairs it.
//
// The follower keeps asking for checks until an answer continues its log throughout. So the first
// batches of a new leader, and a compacted log, cost no further round trips.

// trusted returns the part of an answer's records that may be appended, and decides whether the next
// fetch asks for a check.
func (x *followed) trusted(records []byte) []byte {
	log := x.p.log.Load()
	if len(records) == 0 || log == nil {
		return records
	}
	n := continuingBytes(records, log.End(), log.LatestEpoch())
	wasRechecked := x.recheck
	x.recheck = n < len(records)
	if wasRechecked {
		return records
	}
	return records[:n]
}

// continuingBytes returns the size of the first batches of records that continue a log without a gap
// and in the epoch of its last batch.
func continuingBytes(records []byte, end int64, epoch int32) int {
	rest := records
	for len(rest) > 0 {
		v, after, err := batch.Next(rest)
		if err != nil || v.BaseOffset() != end || v.LeaderEpoch() != epoch {
			break
		}
		end, rest = v.NextOffset(), after
	}
	return len(records) - len(rest)
}
