// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"errors"
	"math"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/index"
	"gregor/internal/protocol/batch"
)

// Recovered is what Recover found.
type Recovered struct {
	// Size is the file's size without the zeroes kept ahead; Good is where the
	// batches end, and Next the offset there. Bytes from Good on were no
	// batches and lie above the durable point: they must be cut.
	Size, Good, Next int64
	// Followed: there are whole batches after the invalid bytes at Good.
	Followed bool
	Reason   string
	Damage   []*Damage
}

// Recover reads and checks the whole file, rebuilding the indexes and the largest
// timestamp, and visits each batch in order. Bad bytes where offsets
// below durable should be are noted as damage and stepped over; the first bad
// byte above ends the walk. until is where the next segment begins, MaxInt64
// when there is none. Config.CheckHeader is not called, because the log's state is built from the visits;
// Rebuild calls it.
//
// If known is not nil, only the bytes behind that prefix are read, and only they count as checked. The
// segment takes over the indexes of the prefix.
func (s *Segment) Recover(known *Prefix, durable, until int64, visit func(pos int64, v batch.View) error) (Recovered, error) {
	s.wmu.Lock()
	defer s.wmu.Unlock()
	h, err := s.File()
	if err != nil {
		return Recovered{}, err
	}
	defer h.Release()
	size, err := h.Size()
	if err != nil {
		return Recovered{}, err
	}
	kept := min(durable, until)
	if until < math.MaxInt64 && s.cfg.mayBeCompacted(until) {
		kept = 0 // what is missing before the next segment may never have been
	}
	how := scan{after: known, size: size, maxNext: math.MaxInt64, durable: durable, kept: kept, spill: true, visit: visit}
	return s.recoverLocked(h, how)
}

// A scan is a reading of a segment up to its end.
type scan struct {
	// after is the prefix that is not read, or nil.
	after *Prefix
	// size is the position at which the reading ends.
	size int64
	// maxNext is the offset at which the segment ends, or MaxInt64 if that is unknown.
	maxNext int64
	// durable is the offset below which invalid bytes are damage.
	durable int64
	// kept is the offset behind which zeroes are those that were written ahead of the end.
	kept int64
	// spill lets the scan write the index files, so that only their last entries stay in memory.
	spill bool
	// visit may be nil.
	visit func(pos int64, v batch.View) error
}

func (s *Segment) recoverLocked(h vfs.File, how scan) (Recovered, error) {
	size, maxNext, visit := how.size, how.maxNext, how.visit
	known := how.after
	if known == nil {
		known = emptyPrefix(s.base)
	}
	x, t, latest := known.offsets, known.times, known.latest
	r := Recovered{Size: size, Good: size, Next: known.Next}
	var checked checkedSpans
	began := time.Now()
	first, since := int64(-2), int64(0)
	path := s.Path(LogSuffix)
	pos := known.Size

	content, err := lastContent(h, size)
	if err != nil {
		return r, err
	}
	// No later batch confirms the base offset of the last batch. After a gap it is accepted only if it
	// ends at or below the known end.
	knownEnd := min(maxNext, how.kept)
	if knownEnd == math.MaxInt64 {
		knownEnd = -1
	}

	for pos < size {
		end, reason, err := Walk(h, pos, size, r.Next, true, func(p int64, v batch.View) error {
			unexplainedGap := v.BaseOffset() > r.Next && !s.cfg.mayBeCompacted(v.BaseOffset())
			if v.LastOffset()-s.base > math.MaxInt32 || v.NextOffset() > maxNext ||
				(unexplainedGap && p+int64(v.Size()) >= content && v.NextOffset() > knownEnd) {
				return errOffsetTooFar
			}
			if visit == nil {
				if err := s.checkHeader(v); err != nil {
					return err
				}
			}

			s.noteBatch(v)
			if ts := v.MaxTimestamp(); ts > latest.Timestamp {
				latest = index.TimeEntry{Timestamp: ts, Offset: v.LastOffset()}
			}
			if first < -1 && known.Size == 0 {
				first = v.MaxTimestamp()
			}
			if since > int64(s.cfg.IndexInterval) {
				x.Append(v.LastOffset(), p)
				t.Append(latest.Timestamp, latest.Offset)
				since = 0
				if how.spill {
					s.spillIfDue(x, t)
				}
			}
			since += int64(v.Size())
			r.Next = v.NextOffset()

			if visit == nil {
				return nil
			}
			return visit(p, v)
		})
		hasWrongHeader := errors.As(err, new(*headerError))
		if reason, err = asReason(reason, err); err != nil {
			return r, err
		}
		checked.add(span{pos, end}, began)

		if reason == "" {
			break
		}
		if end >= content && r.Next >= how.kept {
			r.Size, r.Good = end, end
			break
		}

		if hasWrongHeader {
			d := &Damage{Path: path, Pos: end, First: r.Next, Reason: reason}
			if err := s.coverWrongHeaders(h, d, how); err != nil {
				return r, err
			}
			if d.End > d.Pos { // Otherwise the second reading has found other bytes.
				r.Damage = append(r.Damage, d)
				r.Next, pos = d.Next, d.End
				continue
			}
		}

		// The damaged bytes held a batch of at least one offset. (A batch that a power cut has torn
		// may have lost its base offset, which has no checksum, and seem to begin at 0.)
		q, base, found, err := Resync(h, end+1, size, r.Next+1, s.base+math.MaxInt32)
		if err != nil {
			return r, err
		}
		if r.Next >= how.durable {
			r.Good, r.Followed, r.Reason = end, found, reason
			break
		}
		if found && reason == outOfOrder && s.cfg.mayBeCompacted(r.Next+1) {
			q, base, found, err = s.skipAmbiguous(h, end, q, size, maxNext)
			if err != nil {
				return r, err
			}
		}

		d := &Damage{Path: path, Pos: end, End: size, First: r.Next, Next: -1, Reason: reason}
		if found {
			d.End, d.Next = q, base
		}
		r.Damage = append(r.Damage, d)
		if !found {
			break
		}
		r.Next = base
		pos = q
	}

	s.readBlock.Store(nil)
	s.offsets.Store(x)
	s.times.Store(t)
	if how.spill {
		s.shrinkIndexesLocked()
	}
	s.firstTime, s.sinceLast = first, 0
	if r.Size < size {
		s.zeroed = size
	}

	next := r.Next
	if maxNext < math.MaxInt64 {
		// Readers must not see an earlier end for a moment: they would skip a damaged last batch.
		next = maxNext
		if n := len(r.Damage); n > 0 && r.Damage[n-1].Next < 0 {
			r.Damage[n-1].Next = next
		}
	}
	s.mu.Lock()
	s.size, s.next, s.maxTime = r.Good, next, latest
	s.marks, s.markAt = nil, 0
	s.checked, s.damage = checked, r.Damage
	s.mu.Unlock()
	return r, nil
}

// coverWrongHeaders sets the end of a hole that begins with an intact batch which Config.CheckHeader refuses. The hole covers
// all such batches in a row, because a segment of Kafka can have millions of them. It covers no other damage.
func (s *Segment) coverWrongHeaders(h vfs.File, d *Damage, how scan) error {
	_, _, err := Walk(h, d.Pos, how.size, d.First, true, func(pos int64, v batch.View) error {
		if pos > d.Pos && (v.NextOffset() > how.maxNext || s.checkHeader(v) == nil) {
			return errStop
		}
		d.End, d.Next = pos+int64(v.Size()), v.NextOffset()
		return nil
	})
	return err
}

// skipAmbiguous returns where valid batches continue, as Resync does, after the batches at positions
// first and second were found to overlap. Between gaps either may have moved: the first up, or the
// second down. Unless the batch that follows them rules out the latter, both count as damaged.
func (s *Segment) skipAmbiguous(h vfs.File, first, second, size, maxNext int64) (pos, base int64, found bool, err error) {
	a, b := make(batch.View, batch.HeaderSize), make(batch.View, batch.HeaderSize)
	if _, err := h.ReadAt(a, first); err != nil {
		return 0, 0, false, err
	}
	if _, err := h.ReadAt(b, second); err != nil {
		return 0, 0, false, err
	}
	pos, base, found, err = Resync(h, second+int64(b.Size()), size, b.NextOffset(), s.base+math.MaxInt32)
	if err != nil {
		return 0, 0, false, err
	}
	limit := maxNext
	if found {
		limit = base
	}
	if secondFitsAbove := a.NextOffset()+b.NextOffset()-b.BaseOffset() <= limit; secondFitsAbove {
		return pos, base, found, nil
	}
	return second, b.BaseOffset(), true, nil
}

var errOffsetTooFar = errors.New("its offset is beyond where it can be")

// Measure finds the end of a segment that was closed cleanly, from its indexes
// and the headers after the last entry, and makes it ready for appends.
func (s *Segment) Measure() error {
	h, err := s.File()
	if err != nil {
		return err
	}
	defer h.Release()

	size, err := h.Size()
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.size = size
	s.mu.Unlock()

	s.wmu.Lock()
	defer s.wmu.Unlock()
	if err := s.loadIndexes(); err != nil {
		return err
	}

	e, ok := s.offsets.Load().Lookup(math.MaxInt64)
	latest, _ := s.times.Load().Last()
	next := s.base
	bad, err := s.walkFrom(h, e, ok, size, func(_ int64, v batch.View) error {
		next = v.NextOffset()
		if v.MaxTimestamp() > latest.Timestamp {
			latest = index.TimeEntry{Timestamp: v.MaxTimestamp(), Offset: v.LastOffset()}
		}
		return nil
	})
	if err != nil {
		return err
	}

	if bad != "" {
		r, err := s.recoverLocked(h, scan{size: size, maxNext: math.MaxInt64, durable: math.MaxInt64, kept: math.MaxInt64, spill: true})
		if err != nil {
			return err
		}
		for _, d := range r.Damage {
			if s.cfg.Hooks.Damaged != nil {
				s.cfg.Hooks.Damaged(d)
			}
		}
		s.mu.Lock()
		s.size = size
		s.mu.Unlock()
		return nil
	}

	s.mu.Lock()
	s.next, s.maxTime = next, latest
	s.mu.Unlock()
	return nil
}

// OpenSealed looks up the size and the largest timestamp of a sealed segment
// that ends below next. Data is not read; missing or damaged indexes are
// rebuilt.
func (s *Segment) OpenSealed(next int64) error {
	fi, err := s.cfg.Files.fs.Stat(s.Path(LogSuffix))
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.size, s.next = fi.Size(), next
	s.mu.Unlock()
	if fi.Size() == 0 {
		return nil
	}
	t, reason := readIndex(s, TimeSuffix, index.LoadTime)
	if reason == "" {
		if _, err := s.cfg.Files.fs.Stat(s.Path(IndexSuffix)); err != nil {
			reason = err.Error()
		}
	}
	if reason != "" {
		return s.Rebuild(reason)
	}

	latest, ok := t.Last()
	if ok {
		s.mu.Lock()
		s.maxTime = latest
		s.mu.Unlock()
		return nil
	}
	if s.beginsWithoutTime() {
		return nil
	}
	return s.Rebuild("the time index is empty") // A power cut after a rebuild can have left that behind.
}

// missing is written to the file where its end is missing. It is not a valid batch, so that later reads
// find the damage too. Without it, a restart would take the hole for a gap, which compaction may explain.
const missing = "\nThe end of this segment is missing.\n"

// NoteMissing says that the offsets up to next belong to this segment, though nothing valid is there. Unless the
// file ends in damage already, it notes that in the file, durably.
func (s *Segment) NoteMissing(next int64) error {
	h, err := s.File()
	if err != nil {
		return err
	}
	defer h.Release()
	s.wmu.Lock()
	defer s.wmu.Unlock()
	size, end := s.End()
	if next <= end {
		return nil
	}

	holes := s.Damages()
	endsInDamage := len(holes) > 0 && holes[len(holes)-1].End >= size
	if !endsInDamage {
		if err := s.writeMissingLocked(h, size); err != nil {
			return err
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if !endsInDamage {
		s.size += int64(len(missing))
		s.damage = append(s.damage, &Damage{
			Path: s.pathLocked(LogSuffix), Pos: size, End: s.size, First: end, Reason: "the end of the segment is missing",
		})
	}
	s.damage[len(s.damage)-1].Next, s.next = next, next
	return nil
}

func (s *Segment) writeMissingLocked(h vfs.File, pos int64) error {
	if err := s.trimLocked(h); err != nil {
		return err
	}
	if _, err := h.WriteAt([]byte(missing), pos); err != nil {
		return err
	}
	return s.Sync()
}

// noteShortFile notes a missing end in the file if the file ends where the last hole begins. Without the note, only the
// size in memory would show the loss. A file that cannot be written does not prevent the repair, so that is no error.
func (s *Segment) noteShortFile(h vfs.File, holes []*Damage) error {
	if len(holes) == 0 {
		return nil
	}
	size, err := h.Size()
	if err != nil || size != holes[len(holes)-1].Pos {
		return err
	}
	written, _ := h.WriteAt([]byte(missing), size)
	if written == 0 {
		return nil
	}
	return s.Sync()
}

// SetNext says where the next segment begins; compaction may leave the offsets
// up to there out.
func (s *Segment) SetNext(next int64) {
	s.mu.Lock()
	s.next = max(s.next, next)
	s.mu.Unlock()
}
