// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"slices"

	"gregor/internal/broker/storage/missing"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
)

// filledCopy is the copy of a segment, with additional batches in its gaps. A gap may be larger
// than any segment can be, so the copy has as many parts as it needs. Nothing is written before the
// first batch is inserted.
type filledCopy struct {
	l           *Log
	from        *segment.Segment
	file        *segment.Handle
	truncations uint64
	// start is the log's start offset. Batches below start are not copied.
	start int64
	// size and next are the end of the segment when the copy began.
	size, next int64
	partBytes  int64

	parts []*Cleaned
	// taken is the position up to which the segment is copied.
	taken      int64
	buf        []byte
	added      missing.Range
	addedBytes int64
	// epochs has the leader epochs of inserted batches, where they differ from the log's list of
	// epochs.
	epochs []batchEpoch
}

// partsPerFill bounds the disk space that a copy needs beyond the segment's size, and the work that a failure wastes.
const partsPerFill = 2

// beginFilledCopy begins a copy of the segment that contains an offset. The caller must close the
// copy.
func (g *GapRepair) beginFilledCopy(offset int64) (*filledCopy, error) {
	l := g.log
	cuts, _ := l.Truncations()
	segs := *l.segs.Load()
	i := segmentFor(segs, offset)
	if len(segs) == 0 || !segs[i].Acquire() {
		return nil, fmt.Errorf("%w: the segment of %s with offset %d", ErrNotFound, l.name, offset)
	}

	c := &filledCopy{l: l, from: segs[i], truncations: cuts, start: l.Start()}
	c.size, c.next = c.from.End()
	if i+1 < len(segs) {
		c.next = segs[i+1].Base()
	}
	c.partBytes = max(l.cfg.Load().SegmentBytes, c.size)

	var err error
	if c.file, err = c.from.File(); err != nil {
		c.from.Release()
		return nil, c.readError(err)
	}
	return c, nil
}

// close removes the parts unless they have replaced the segment.
func (c *filledCopy) close() {
	for _, part := range c.parts {
		_ = part.Discard() // It cannot fail.
	}
	c.file.Release()
	c.from.Release()
}

func (c *filledCopy) isFull() bool { return c.addedBytes >= partsPerFill*c.partBytes }

// readError does not blame the disk for bytes that a truncation has removed.
func (c *filledCopy) readError(err error) error {
	if c.l.truncatedSince(c.truncations) || !c.l.hasSegment(c.from) {
		return c.changedError()
	}
	return c.l.readError(err)
}

func (c *filledCopy) changedError() error {
	return fmt.Errorf("%w: segment %d of %s has changed meanwhile", ErrNotFound, c.from.Base(), c.l.name)
}

func (c *filledCopy) checkUndamaged() error { return c.l.checkNoHole(c.from, c.start) }

// checkNoHole returns a *CorruptError if s is known to have a hole at or above an offset.
func (l *Log) checkNoHole(s *segment.Segment, from int64) error {
	for _, d := range s.Holes() {
		if d.Next > max(d.First, from) {
			return l.readError(d)
		}
	}
	return nil
}

// insert adds a batch to the copy, before the batch at the byte position pos of the segment.
func (c *filledCopy) insert(pos int64, v batch.View) error {
	if _, err := checkFrames([]batch.View{v}); err != nil {
		return err
	}
	if err := v.CheckCRC(); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalidBatch, err)
	}
	if err := c.copyTo(pos); err != nil {
		return err
	}
	if err := c.append(v); err != nil {
		return err
	}

	c.added = c.added.With(missing.RangeOf(v))
	c.addedBytes += int64(len(v))
	c.noteEpoch(v)
	return c.l.ioError(c.l.times.checkRepaired(v))
}

func (c *filledCopy) noteEpoch(v batch.View) {
	last := len(c.epochs) - 1
	switch {
	case v.LeaderEpoch() == c.l.epochs.At(v.BaseOffset()):
	case last >= 0 && c.epochs[last].epoch == v.LeaderEpoch() && c.epochs[last].next == v.BaseOffset():
		c.epochs[last].next = v.NextOffset()
	default:
		c.epochs = append(c.epochs, batchEpoch{v.LeaderEpoch(), v.BaseOffset(), v.NextOffset()})
	}
}

// begin checks the segment, and opens the first part. The check is needed because no checksum
// covers the offsets and leader epochs of batches.
func (c *filledCopy) begin() (err error) {
	first := max(c.start, c.from.Base())
	if err := c.from.Check(first, c.next); err != nil {
		return c.readError(err)
	}
	if c.taken, _, err = c.from.Locate(first); err != nil {
		return c.readError(err)
	}
	return c.beginPart(c.from.Base())
}

func (c *filledCopy) beginPart(base int64) error {
	part, err := c.l.newRepaired(base)
	if err != nil {
		return err
	}
	part.ExpectTruncations(c.truncations)
	c.parts = append(c.parts, part)
	return nil
}

// copyTo copies the batches of the segment up to a position.
func (c *filledCopy) copyTo(pos int64) error {
	if c.parts == nil {
		if err := c.begin(); err != nil {
			return err
		}
	}
	if c.taken >= pos {
		return nil
	}

	r := bufio.NewReaderSize(io.NewSectionReader(c.file, c.taken, pos-c.taken), int(min(pos-c.taken, cleanedBuffer)))
	for c.taken < pos {
		v, err := c.readBatch(r, pos-c.taken)
		if err != nil {
			return fmt.Errorf("copy segment %d of %s at byte %d: %w", c.from.Base(), c.l.name, c.taken, err)
		}
		if err := c.append(v); err != nil {
			return err
		}
		c.taken += int64(len(v))
	}
	return nil
}

// readBatch returns a batch that is valid until the next call. An error only ends this copy. The
// next copy checks the segment, and reports any damage.
func (c *filledCopy) readBatch(r *bufio.Reader, left int64) (batch.View, error) {
	header, err := r.Peek(batch.HeaderSize)
	if err != nil {
		return nil, err
	}
	size := batch.View(header).Size()
	if size < batch.HeaderSize || int64(size) > left {
		return nil, batch.ErrCorrupt
	}

	c.buf = slices.Grow(c.buf[:0], size)[:size]
	if _, err := io.ReadFull(r, c.buf); err != nil {
		return nil, err
	}
	return c.buf, batch.View(c.buf).CheckCRC()
}

func (c *filledCopy) append(v batch.View) error {
	part := c.parts[len(c.parts)-1]
	tooLarge := part.Size() > 0 && part.Size()+int64(len(v)) > c.partBytes
	tooFar := func(base int64) bool { return v.LastOffset()-base > math.MaxInt32 }
	if tooLarge || tooFar(part.seg.Base()) {
		base := part.next // Recovery would take a gap at the end of a segment for damage.
		if tooFar(base) {
			base = v.BaseOffset()
		}
		if err := c.beginPart(base); err != nil {
			return err
		}
	}

	return c.parts[len(c.parts)-1].Append(v)
}

// replace copies the rest of the segment, and puts the parts in its place.
func (c *filledCopy) replace() error {
	l := c.l
	if segs := *l.segs.Load(); len(segs) > 0 && segs[len(segs)-1] == c.from {
		if err := l.Roll(); err != nil {
			return err
		}
	}
	size, _ := c.from.End()
	if err := c.copyTo(size); err != nil {
		return err
	}

	aborted, err := l.txnIndexes.abortedOf(c.from, *l.segs.Load())
	if err != nil {
		return c.readError(err)
	}
	for _, t := range aborted {
		i := len(c.parts) - 1
		for i > 0 && c.parts[i].seg.Base() > t.LastOffset {
			i--
		}
		c.parts[i].seg.AddAborted(t)
	}

	if err := c.insertEpochs(); err != nil {
		return err
	}
	if err := l.writeEpochs(true); err != nil {
		return l.ioError(err)
	}
	return c.replaceByParts()
}

// insertEpochs must be called before the new batches enter the log, where they would otherwise seem
// damaged. It changes only the leader epochs of missing offsets.
func (c *filledCopy) insertEpochs() error {
	l := c.l
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.commits.truncations != c.truncations {
		return c.changedError()
	}

	for _, e := range c.epochs {
		if !l.epochs.Insert(e.epoch, e.first) && !l.epochs.Lower(e.epoch, e.first, e.next) {
			return fmt.Errorf("%w: offset %d of leader epoch %d, in a log with %v", ErrInvalidBatch, e.first, e.epoch, l.epochs.Entries())
		}
		l.epochsFile.listChanged()
	}
	return nil
}
