// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"

	"gregor/internal/broker/replica/partition"
	"gregor/internal/broker/storage"
)

// truncateToBatch lets the log end at the base offset of a batch that the leader sent and that
// begins below the log's end. Two kinds of logs can be truncated for that:
//
//   - an empty log, if the leader's log start offset lies within the batch. The log start offset is
//     raised again once the batch is appended.
//   - a log that is damaged from that offset up to its end. What was there was not the leader's
//     batch: it had another leader epoch, or a power cut has torn it. No committed record is lost,
//     even if this replica is in the ISR: a batch that reaches above the end of its log is not
//     committed. The damage below the batch stays, and is repaired.
func (p *Partition) truncateToBatch(epoch int32, base int64) error {
	log := p.log.Load()
	if log == nil {
		return errNotFollowing
	}
	end := log.End()
	damaged, err := damagedFrom(log, base)
	if err != nil {
		return err
	}
	if !damaged && log.Start() != end {
		return fmt.Errorf("%w: it begins at offset %d, and the log ends at %d", errBadBatch, base, end)
	}
	return p.truncate(epoch, func(f *partition.Follower, now *storage.Log) (func() error, error) {
		switch {
		case now != log || log.End() != end || base >= end:
			return nil, nil
		case log.Start() == end:
			f.Restarted(base)
			return func() error { return log.TruncateFully(base) }, nil
		}
		f.Truncated(base)
		return func() error { return log.TruncateTo(base) }, nil
	})
}

// damagedFrom tells whether the log has only damage from an offset up to its end.
func damagedFrom(log *storage.Log, offset int64) (bool, error) {
	holes, err := log.Holes()
	if err != nil || len(holes) == 0 {
		return false, err
	}
	last := holes[len(holes)-1]
	return last.First <= offset && last.Next >= log.End(), nil
}
