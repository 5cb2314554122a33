// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/index"
	"gregor/internal/protocol/batch"
)

// Truncate removes the batches from the one that holds offset on; it returns
// the new size and end.
func (s *Segment) Truncate(offset int64) (size, next int64, err error) {
	pos, base, err := s.Locate(offset)
	if err != nil {
		return 0, 0, err
	}
	s.wmu.Lock()
	defer s.wmu.Unlock()
	h, err := s.File()
	if err != nil {
		return 0, 0, err
	}
	defer h.Release()
	old, next := s.End()
	if pos >= old && next <= offset {
		return old, next, nil
	}
	// Compaction leaves gaps: the batch may begin above offset, and what the
	// log lost between is to be fetched again all the same.
	base = min(base, offset)
	for _, d := range s.Damages() {
		if d.First >= base { // Locate skips the hole, whose bytes would then stay in front of the next batch.
			pos = min(pos, d.Pos)
		}
	}
	if err := s.rewindIndexes(pos, base); err != nil {
		return 0, 0, err
	}
	if err := h.Truncate(pos); err != nil {
		return 0, 0, err
	}
	s.zeroed = 0
	if err := s.truncateLocked(h, pos, base); err != nil {
		return 0, 0, err
	}
	return pos, base, nil
}

// truncateLocked drops from memory what is known of [pos, ...), with wmu held. The
// new end is end.
func (s *Segment) truncateLocked(h vfs.File, pos, end int64) error {
	s.offsets.Load().Truncate(pos)
	s.times.Load().Truncate(end)
	latest := index.TimeEntry{Timestamp: -1, Offset: s.base}
	from := int64(0)
	if e, ok := s.times.Load().Last(); ok {
		latest = e
		// What follows the last time entry is not indexed: look at it.
		from = s.positionBefore(h, e.Offset, pos)
	}
	_, _, err := Walk(h, from, pos, s.base, false, func(_ int64, v batch.View) error {
		if v.MaxTimestamp() > latest.Timestamp {
			latest = index.TimeEntry{Timestamp: v.MaxTimestamp(), Offset: v.LastOffset()}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if pos == 0 {
		s.firstTime = -2
	}
	s.sinceLast = 0
	s.mu.Lock()
	defer s.mu.Unlock()
	s.size, s.next, s.maxTime = pos, end, latest
	s.marks, s.markAt = nil, 0
	s.cuts++
	s.readBlock.Store(nil)
	s.checked.truncate(pos)
	s.damage = holesBelow(s.damage, end)
	s.truncateAbortedLocked(end)
	return nil
}

// positionBefore returns where a batch begins that ends at or below offset, within the first size bytes. If the index cannot tell,
// that is the first batch.
func (s *Segment) positionBefore(h vfs.File, offset, size int64) int64 {
	x := s.offsets.Load()
	if e, ok := x.Lookup(offset); ok || x.FiledBytes() == 0 {
		return e.Position
	}

	e, ok, bad, err := s.entryByOffset(offset)
	if !ok || bad != "" || err != nil {
		return 0
	}
	if bad, err := s.walkFrom(h, e, true, size, func(int64, batch.View) error { return errStop }); bad != "" || err != nil {
		return 0
	}
	return e.Position
}

// TruncateBytes truncates the file to size and syncs it: if a power cut undid the truncation and kept later
// appends, old batches would follow new ones.
func (s *Segment) TruncateBytes(size int64) error {
	h, err := s.File()
	if err != nil {
		return err
	}
	defer h.Release()
	s.wmu.Lock()
	if err = h.Truncate(size); err == nil {
		s.zeroed = 0
	}
	s.wmu.Unlock()
	if err != nil {
		return err
	}
	return s.Sync()
}
