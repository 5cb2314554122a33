// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"errors"
	"io"
	"io/fs"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/index"
	"gregor/internal/protocol/batch"
)

// Range is a run of whole batches in a segment's file.
type Range struct {
	Pos, N int64
	// First is the base offset of the first batch, Next what follows the last:
	// the next read goes on there.
	First, Next int64
	// PastEnd tells an empty range at the end of the segment from one whose first batch exceeds the bounds.
	PastEnd bool
	// View is set by Read if the range ends in memory. It must then be read in place of the file, and released.
	View *View
}

const (
	indexWrong = "an index entry names no batch"
	indexCut   = "the offset index is cut"
)

// Find returns the batches from the one that holds offset from (or the first
// above it) up to offset upTo, at most maxBytes of them, with minOne at least
// one, all checked. N is 0 when there are none in this segment, or the first is too large.
// The error is a *Damage when from falls into a hole.
func (s *Segment) Find(h vfs.File, from, upTo, maxBytes int64, minOne bool, trust Trust) (Range, error) {
	return s.findChecked(h, from, upTo, maxBytes, minOne, func(found span, first int64) (int64, string, error) {
		return s.check(h, found, first, trust)
	})
}

// Read is Find for a caller that reads the bytes later. They are held before they are checked, so that none of them
// moves from memory to the file in between.
func (s *Segment) Read(h *Handle, from, upTo, maxBytes int64, minOne bool, trust Trust) (Range, error) {
	var view *View
	r, err := s.findChecked(h, from, upTo, maxBytes, minOne, func(found span, first int64) (int64, string, error) {
		view.Release()
		view = nil
		held, err := h.hold(found, true)
		if err != nil {
			return found.from, "", err
		}
		if held.pieces == nil {
			return s.check(h, found, first, trust)
		}

		view = new(held)
		return s.check(view, found, first, trust)
	})
	if err != nil || r.N == 0 {
		view.Release()
		return r, err
	}

	r.View = view
	return r, nil
}

// rangeCheck is Segment.check for the batches that a search has found.
type rangeCheck func(found span, first int64) (at int64, bad string, err error)

func (s *Segment) findChecked(h vfs.File, from, upTo, maxBytes int64, minOne bool, check rangeCheck) (Range, error) {
	var r Range
	err := s.repairing(from, func() (pos int64, bad string, err error) {
		r, bad, err = s.find(h, from, upTo, maxBytes, minOne, check)
		return r.Pos, bad, err
	})
	return r, err
}

// Locate finds the first batch that ends at or above offset: its position and
// base offset; of an offset beyond the last batch, the segment's end.
func (s *Segment) Locate(offset int64) (pos, base int64, err error) {
	h, err := s.File()
	if err != nil {
		return 0, 0, err
	}
	defer h.Release()
	err = s.repairing(offset, func() (_ int64, bad string, err error) {
		size, next := s.End()
		pos, base, bad, err = s.locate(h, offset, size, next)
		return pos, bad, err
	})
	return pos, base, err
}

// Near returns the position of the batch that holds offset, or a somewhat lower one, from the index only.
func (s *Segment) Near(offset int64) (pos int64, ok bool) {
	if pos, ok := s.marked(offset); ok {
		return pos, true
	}
	e, _, bad, err := s.entryByOffset(offset)
	return e.Position, err == nil && bad == ""
}

// repairing runs op. When op finds an index, a frame or a checksum wrong, the
// whole segment is read to learn which, and op runs again.
func (s *Segment) repairing(offset int64, op func() (pos int64, bad string, err error)) error {
	for try := 0; ; try++ {
		pos, bad, err := op()
		if err != nil || bad == "" {
			return err
		}
		if try == 2 { // it is being changed concurrently
			return &Damage{Path: s.Path(LogSuffix), Pos: pos, First: offset, Next: -1, Reason: bad}
		}
		if err := s.Rebuild(bad); err != nil {
			return err
		}
	}
}

func (s *Segment) find(h vfs.File, from, upTo, maxBytes int64, minOne bool, check rangeCheck) (r Range, bad string, err error) {
	s.mu.Lock()
	size, next, cuts := s.size, s.next, s.cuts
	s.mu.Unlock()
	if from >= next {
		return Range{Pos: size, First: next, Next: next, PastEnd: true}, "", nil
	}

	pos, base, bad, err := s.locate(h, from, size, next)
	if err != nil || bad != "" {
		return Range{Pos: pos}, bad, err
	}
	r = Range{Pos: pos, First: base, Next: base, PastEnd: pos >= size}
	hole, inside := s.holeAt(from, pos)
	if inside {
		return r, "", hole
	}

	stop, stopOffset := size, next
	if upTo < next {
		if stop, stopOffset, bad, err = s.locate(h, upTo, size, next); err != nil || bad != "" {
			return Range{Pos: stop}, bad, err
		}
	}
	if hole != nil && hole.Pos <= stop { // Next must not skip a hole that lies at stop.
		stop, stopOffset = hole.Pos, hole.First
	}
	if stop <= pos {
		// The batch reaches beyond upTo. If it only seems to, the reader would wait for ever.
		bad, err = s.checkBatch(h, pos, base)
		return r, bad, err
	}

	if stop-pos > maxBytes {
		if stop, stopOffset, bad, err = s.lastBoundary(h, pos, base, stop, pos+maxBytes, minOne); err != nil || bad != "" {
			return Range{Pos: stop}, bad, err
		}
	}

	if at, bad, err := check(span{pos, stop}, base); err != nil || bad != "" {
		return Range{Pos: at}, bad, err
	}

	r.N, r.Next = stop-pos, stopOffset
	sawNextBatch := r.N <= maxBytes // Otherwise stopOffset is the end of a batch that exceeds the limit, and a gap may follow.
	if r.N > 0 && stop < size && sawNextBatch {
		s.mu.Lock()
		if s.cuts == cuts { // else another batch may begin there now
			s.markLocked(stopOffset, stop)
		}
		s.mu.Unlock()
	}
	return r, "", nil
}

// locate is Locate within the first size bytes, which end at offset next.
func (s *Segment) locate(h vfs.File, offset, size, next int64) (pos, base int64, bad string, err error) {
	if offset >= next {
		return size, next, "", nil
	}
	if pos, ok := s.marked(offset); ok && pos < size {
		return pos, offset, "", nil
	}
	e, ok, bad, err := s.entryByOffset(offset)
	if err != nil || bad != "" {
		return 0, 0, bad, err
	}
	pos, base = size, next
	before := mark{pos: -1}
	bad, err = s.walkFrom(h, e, ok, size, func(p int64, v batch.View) error {
		if v.LastOffset() < offset {
			before = mark{v.BaseOffset(), p}
			return nil
		}
		pos, base = p, v.BaseOffset()
		return errStop
	})
	if err != nil || bad != "" || base <= offset {
		return pos, base, bad, err
	}
	// The offset lies in a gap. That is true only if the batches on both sides are undamaged: otherwise the
	// first may end too early, or the second begin too late.
	if before.pos >= 0 {
		if bad, err = s.checkBatch(h, before.pos, before.offset); err != nil || bad != "" {
			return pos, base, bad, err
		}
	}
	bad, err = s.checkBatch(h, pos, base)
	return pos, base, bad, err
}

// checkBatch checks the batch at pos, if there is one.
func (s *Segment) checkBatch(h vfs.File, pos, base int64) (bad string, err error) {
	part := s.undamagedFrom(pos)
	if part.from != pos {
		return "", nil
	}
	end, bad, err := Walk(h, pos, part.upTo, base, false, func(int64, batch.View) error { return errStop })
	if err != nil || bad != "" {
		return bad, err
	}
	_, bad, err = s.check(h, span{pos, end}, base, TrustRecent)
	return bad, err
}

// lastBoundary finds the last boundary in (pos, limit], or after the first batch when
// minOne and that one is larger.
func (s *Segment) lastBoundary(h vfs.File, pos, base, stop, limit int64, minOne bool) (at, offset int64, bad string, err error) {
	e, ok, bad, err := s.entryByPosition(limit)
	if err != nil || bad != "" {
		return 0, 0, bad, err
	}
	if !ok || e.Position <= pos {
		e, ok = index.Entry{Position: pos}, false
	}
	at, offset = pos, base
	bad, err = s.walkFrom(h, e, ok, stop, func(p int64, v batch.View) error {
		if p > pos && p <= limit {
			at, offset = p, v.BaseOffset()
		}
		if end := p + int64(v.Size()); end <= limit || (minOne && p == pos) {
			at, offset = end, v.NextOffset()
			return nil
		}
		return errStop
	})
	return at, offset, bad, err
}

// walkFrom visits headers from index entry e on, and skips holes. If known is true, the first batch must
// be the one of the entry.
func (s *Segment) walkFrom(h vfs.File, e index.Entry, known bool, upTo int64, visit func(int64, batch.View) error) (bad string, err error) {
	if e.Position >= upTo {
		if known {
			return indexWrong, nil
		}
		return "", nil
	}

	mismatch, stopped := false, false
	holes := s.Damages()
	for pos := e.Position; pos < upTo && !stopped; {
		limit := upTo
		for _, d := range holes {
			if d.Pos <= pos && pos < d.End {
				pos = d.End
			} else if d.Pos > pos {
				limit = min(limit, d.Pos)
				break
			}
		}
		if pos >= upTo {
			break
		}

		_, reason, err := Walk(h, pos, limit, s.base, false, func(p int64, v batch.View) error {
			if known && p == e.Position && v.LastOffset() != e.Offset {
				mismatch = true
				return errStop
			}
			err := visit(p, v)
			stopped = errors.Is(err, errStop)
			return err
		})
		switch {
		case err != nil:
			return "", err
		case mismatch:
			return indexWrong, nil
		case reason != "":
			return reason, nil
		}
		pos = limit
	}
	return "", nil
}

func (s *Segment) entryByOffset(offset int64) (e index.Entry, ok bool, bad string, err error) {
	return s.entryFor(offset, (*index.Offset).Lookup, index.LookupFile)
}

func (s *Segment) entryByPosition(pos int64) (e index.Entry, ok bool, bad string, err error) {
	return s.entryFor(pos, (*index.Offset).Before, index.BeforeFile)
}

// entryFor asks the index, in memory and then in its file.
func (s *Segment) entryFor(
	target int64, inMemory searchInMemory, inFile func(file io.ReaderAt, size, base, target int64) (index.Entry, bool, error),
) (e index.Entry, ok bool, bad string, err error) {
	x := s.offsets.Load()
	var filed int64
	if x != nil {
		e, ok = inMemory(x, target)
		if ok {
			return e, true, "", nil
		}
		filed = x.FiledBytes()
		if filed == 0 {
			return e, false, "", nil
		}
	}

	if e, ok := s.searchReadBlock(inMemory, target); ok {
		return e, true, "", nil
	}

	h, err := s.cfg.Files.Acquire(s.Path(IndexSuffix))
	if errors.Is(err, fs.ErrNotExist) {
		if s.offsets.Load() != x { // rebuilt meanwhile
			return s.entryFor(target, inMemory, inFile)
		}
		return e, false, "the offset index is missing", nil
	}
	if err != nil {
		return e, false, "", err
	}
	defer h.Release()

	size := filed
	if x == nil {
		size, err = h.Size()
	}
	if err != nil {
		return e, false, "", err
	}
	if size%index.OffsetEntrySize != 0 {
		return e, false, indexCut, nil
	}

	file := s.newBlockReader(h)
	e, ok, err = inFile(file, size, s.base, target)
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return e, false, indexCut, nil
	case err == nil && ok && (e.Offset < s.base || e.Position < 0):
		return e, ok, indexWrong, nil
	case err == nil:
		s.keepBlock(file)
	}
	return e, ok, "", err
}

// Visit calls f for the batches from the one that holds offset on, up to
// offset upTo, headers only (control batches whole). Holes are stepped over.
func (s *Segment) Visit(offset, upTo int64, f func(pos int64, v batch.View) error) error {
	h, err := s.File()
	if err != nil {
		return err
	}
	defer h.Release()
	pos, _, err := s.Locate(offset)
	if err != nil {
		return err
	}
	size, _ := s.End()
	var inner error
	at := pos
	return s.repairing(offset, func() (int64, string, error) {
		bad, err := s.walkFrom(h, index.Entry{Position: at}, false, size, func(p int64, v batch.View) error {
			at = p
			if v.BaseOffset() >= upTo {
				return errStop
			}
			inner = f(p, v)
			if inner == nil {
				at = p + int64(v.Size())
			}
			return inner
		})
		if inner != nil {
			return at, "", inner
		}
		return at, bad, err
	})
}

// Check checks the batches from the one that holds offset from up to offset upTo. A search that has
// passed over them by their headers calls it. The error is a *Damage if any of them is damaged.
func (s *Segment) Check(from, upTo int64) error {
	h, err := s.File()
	if err != nil {
		return err
	}
	defer h.Release()
	for from < upTo {
		r, err := s.Find(h, from, upTo, walkBuffer, true, TrustRecent)
		if err != nil || r.N == 0 {
			return err
		}
		from = r.Next
	}
	return nil
}

// ErrStop ends a Visit early without an error of its own.
var ErrStop = errStop

// FirstAtTime returns an offset at or below that of the first record at or
// after ts, near it: where a search may begin.
func (s *Segment) FirstAtTime(ts int64) (int64, error) {
	for try := 0; ; try++ {
		e, ok, err := s.entryByTime(ts - 1) // an entry at ts itself may name a later batch
		if err != nil {
			if try > 0 {
				return s.base, nil
			}
			if err := s.Rebuild(err.Error()); err != nil {
				return 0, err
			}
			continue
		}
		if !ok {
			return s.base, nil
		}
		// The entry must name a batch with that timestamp.
		named, err := s.hasTime(e)
		if err != nil {
			return 0, err
		}
		if named {
			return e.Offset, nil
		}
		if try > 0 {
			return s.base, nil
		}
		if err := s.Rebuild("a time index entry names no batch"); err != nil {
			return 0, err
		}
	}
}

// entryByTime asks the time index, in memory and then in its file.
func (s *Segment) entryByTime(ts int64) (e index.TimeEntry, ok bool, err error) {
	x := s.times.Load()
	if x != nil {
		e, ok = x.Lookup(ts)
		if ok || x.FiledBytes() == 0 {
			return e, ok, nil
		}
	}

	err = s.readFileAt(s.Path(TimeSuffix), func(file vfs.File, size int64) (err error) {
		if x != nil {
			size = x.FiledBytes()
		}
		if size%index.TimeEntrySize != 0 {
			return errors.New("the time index is cut")
		}
		e, ok, err = index.LookupTimeFile(file, size, s.base, ts)
		return err
	})
	return e, ok, err
}

// VerifyMaxTime compares the largest timestamp with the batch that has it; when
// it is not that, the segment is read whole to learn which it is.
func (s *Segment) VerifyMaxTime() error {
	e := s.MaxTime()
	if e.Timestamp < 0 {
		return nil
	}
	named, err := s.hasTime(e)
	if err != nil || named {
		return err
	}
	return s.Rebuild("the largest timestamp is not that of its batch")
}

// hasTime says whether e names a batch with that timestamp. Some releases of Kafka, such as 3.5,
// name the record that has the timestamp instead of the batch's last record.
func (s *Segment) hasTime(e index.TimeEntry) (named bool, err error) {
	err = s.Visit(e.Offset, e.Offset+1, func(_ int64, v batch.View) error {
		named = v.BaseOffset() <= e.Offset && e.Offset <= v.LastOffset() && v.MaxTimestamp() == e.Timestamp
		return errStop
	})
	if errors.Is(err, errStop) {
		err = nil
	}
	return named, err
}
