// SPDX-License-Identifier: Apache-2.0

package segments

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"gregor/internal/protocol/batch"
)

// batchOrder checks the base offsets and leader epochs of a segment's batches. The checksum covers
// neither, so only their order can show damage. A gap is no damage, because compaction leaves gaps.
type batchOrder struct {
	path  string
	base  int64 // of the segment
	limit int64 // the base of the next segment; -1: there is none

	previous *orderedBatch // the last batch that was in order
}

type orderedBatch struct {
	pos, base, next int64
	epoch           int32
	// floor is the end of the batch before it.
	floor int64
}

// check returns the damage that the batch at pos shows, which has a right checksum.
func (o *batchOrder) check(pos int64, v batch.View) []Damage {
	now := &orderedBatch{pos: pos, base: v.BaseOffset(), next: v.NextOffset(), epoch: v.LeaderEpoch(), floor: o.base}
	before := o.previous
	switch {
	case now.base < o.base:
		return o.damage(now, "the base offset is below %d, at which the segment begins", o.base)
	case o.limit >= 0 && now.next > o.limit:
		return o.damage(now, "the batch reaches beyond offset %d, at which the next segment begins", o.limit)
	case before == nil:
		o.previous = now
		return nil
	case now.base >= before.next:
		now.floor = before.next
		o.previous = now
		if now.epoch < before.epoch {
			return o.damage(now, "the leader epoch falls from %d to %d: this batch or the one before it is damaged", before.epoch, now.epoch)
		}
		return nil
	case now.base-before.floor >= before.next-before.base:
		// The batch before would fit into the gap that it follows, so that one has moved up.
		now.floor = now.base
		o.previous = now
		return o.damage(before, "the base offset is too high for the next batch, which begins at %d", now.base)
	default:
		return o.damage(now, "the base offset is below %d, at which the batch before it ends", before.next)
	}
}

func (o *batchOrder) damage(b *orderedBatch, format string, args ...any) []Damage {
	return []Damage{{File: o.path, Position: b.pos, Offset: b.base, Reason: fmt.Sprintf(format, args...)}}
}

// segmentBase returns the offset in the name of a segment's file.
func segmentBase(path string) int64 {
	base, _ := strconv.ParseInt(strings.TrimSuffix(filepath.Base(path), ".log"), 10, 64) // kafka.IsSegment has checked the name
	return base
}
