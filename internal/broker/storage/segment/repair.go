// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"math"
	"slices"
	"strings"

	"gregor/internal/protocol/batch"
)

// Adopt takes over a file that was written without Append: its first size bytes
// are batches, and perhaps holes, up to offset next. All is read and checked,
// which makes the indexes and finds the holes.
func (s *Segment) Adopt(size, next int64) error {
	h, err := s.File()
	if err != nil {
		return err
	}
	defer h.Release()
	s.wmu.Lock()
	defer s.wmu.Unlock()
	if err := h.Truncate(size); err != nil {
		return err
	}
	r, err := s.recoverLocked(h, scan{size: size, maxNext: next, durable: math.MaxInt64, kept: next, spill: true})
	if err != nil {
		return err
	}
	for _, d := range r.Damage {
		d.Path = strings.TrimSuffix(d.Path, CleanedSuffix) // its name before long
	}
	s.zeroed = 0
	s.mu.Lock()
	defer s.mu.Unlock()
	s.size, s.next = size, max(s.next, next)
	return nil
}

// Holes is a copy of Damages, which Truncate changes in place.
func (s *Segment) Holes() []*Damage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.damage)
}

// EndLastHoleAt shortens the hole at the end of the segment, after another segment has taken over the offsets from next on.
func (s *Segment) EndLastHoleAt(next int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	holes := slices.Clone(s.damage) // Readers go on with the list that they have.
	shortened := *holes[len(holes)-1]
	shortened.Next = next
	holes[len(holes)-1] = &shortened
	s.damage, s.next = holes, next
}

// ForgetHoles drops the holes from the batch on that holds offset, before that is
// cut off. Who walks over the segment meanwhile goes on with the list that it has.
func (s *Segment) ForgetHoles(offset int64) error {
	_, base, err := s.Locate(offset)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.damage = holesBelow(s.damage, min(base, offset))
	return nil
}

// holesBelow are the holes that are left when the segment ends at offset end.
func holesBelow(holes []*Damage, end int64) []*Damage {
	var left []*Damage
	for _, d := range holes {
		if d.First >= end {
			continue
		}
		if d.Next > end {
			cut := *d // readers may hold d
			cut.Next = end
			d = &cut
		}
		left = append(left, d)
	}
	return left
}

// Reread reads a hole again, past the page cache where that is possible, and
// visits the batches that it holds after all, whole. It is true when they fill
// the hole: then the bytes were wrong in memory and not on the disk, or correct has
// mended them. correct may change the fields of a header that the checksum does not cover.
func (s *Segment) Reread(d *Damage, correct func(batch.View), visit func(v batch.View) error) (bool, error) {
	if d.End-d.Pos < batch.HeaderSize {
		return false, nil
	}
	h, err := s.File()
	if err != nil {
		return false, err
	}
	defer h.Release()
	h.DropCache(d.Pos, d.End-d.Pos)
	next := d.First
	check := func(_ int64, v batch.View) error {
		next = v.NextOffset()
		if next > d.Next {
			return errOffsetTooFar
		}
		correct(v)
		return s.checkHeader(v)
	}
	end, reason, err := Walk(h, d.Pos, d.End, d.First, true, check)
	if reason, err = asReason(reason, err); err != nil || reason != "" || end != d.End || next != d.Next {
		return false, err
	}
	for pos := d.Pos; pos < d.End; {
		v, err := s.whole(h, pos)
		if err != nil {
			return false, err
		}
		correct(v)
		if err := visit(v); err != nil {
			return false, err
		}
		pos += int64(len(v))
	}
	return true, nil
}

// whole reads the batch at pos.
func (s *Segment) whole(h *Handle, pos int64) (batch.View, error) {
	var header [batch.HeaderSize]byte
	if _, err := h.ReadAt(header[:], pos); err != nil {
		return nil, err
	}
	v := make(batch.View, batch.View(header[:]).Size())
	_, err := h.ReadAt(v, pos)
	return v, err
}
