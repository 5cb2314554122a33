// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

// errStopped: the cleaning was cancelled. The segments that it has replaced so far stay.
var errStopped = errors.New("clean: stopped")

// Stats describes one cleaning.
type Stats struct {
	DirtyRange
	End int64 // the next first dirty offset

	MapBytes                              int64 // read to fill the map
	MapKeys                               int
	MapUse                                float64 // the used part of the map
	ReadBytes                             int64   // read to copy
	KeptBytes                             int64
	Segments                              int // replaced
	Groups                                int // ... by this many new ones
	MapTime                               time.Duration
	TotalTime                             time.Duration
	ReadBatches, ReadRecords, KeptRecords int64
	InvalidRecords                        int64 // records without a key, which were dropped
}

// Limiter bounds the rate at which the cleaner reads and writes.
type Limiter interface {
	// Wait returns when n more bytes may be read or written.
	Wait(ctx context.Context, n int) error
}

// cleaning is one run over one log.
type cleaning struct {
	ctx         context.Context // of this run; cleaning does not outlive the call
	log         Log
	limiter     Limiter
	stop        func() bool
	buffer      *buffer
	keys        *keyMap
	config      storage.LogConfig
	truncations uint64 // truncations before anything was read
	stats       Stats
}

// run cleans c.log over the dirty range. It returns statistics also with an error: then End is the
// first dirty offset as before.
func (c *cleaning) run(dirt DirtyRange, now steady.Time) (Stats, error) {
	began := time.Now()
	c.stats = Stats{DirtyRange: dirt, End: dirt.From}
	segments, err := c.log.Segments()
	if err != nil {
		return c.stats, err
	}
	aborted, err := c.readAborted(segments)
	if err != nil {
		return c.stats, fmt.Errorf("aborted transactions of %s: %w", c.log.Name(), err)
	}

	release, err := c.keys.reserve(c.ctx, c.stats.UpTo-c.stats.From)
	if err != nil {
		return c.stats, err
	}
	defer release()
	defer c.keys.clear()
	if err := c.fillMap(segments, aborted); err != nil {
		return c.stats, err
	}
	c.stats.MapKeys, c.stats.MapUse = c.keys.used, c.keys.use()
	c.stats.MapTime = time.Since(began)

	f := &filter{
		keys: c.keys, txns: newTxns(aborted), highWatermark: c.log.HighWatermark(), now: now,
		retention: retention(c.config, now), keepFrom: c.keepFrom(segments),
		builder: batch.NewBuilder(batch.None), stats: &c.stats, lastRecord: c.log.LastRecord, spare: memory.Process().Spare,
	}
	end := c.keys.latest + 1
	for _, g := range group(segments, end, c.config) {
		if err := c.cleanGroup(f, g); err != nil {
			c.stats.TotalTime = time.Since(began)
			return c.stats, err
		}
	}
	c.stats.End = end
	c.stats.TotalTime = time.Since(began)
	return c.stats, nil
}

// maxAborted is the number of aborted transactions in the dirty part after which a cleaning takes no further segment.
const maxAborted = 1 << 17

// readAborted returns the aborted transactions that the cleaning needs. It lowers its end if there are too many.
func (c *cleaning) readAborted(segments []storage.SegmentInfo) ([]storage.AbortedTxn, error) {
	mayHaveTooMany := c.stats.UpTo-c.stats.From > maxAborted
	count := 0
	for _, seg := range segments {
		if !mayHaveTooMany || seg.Next >= c.stats.UpTo {
			break
		}
		if seg.Next <= c.stats.From {
			continue
		}

		aborted, err := c.log.Aborted(max(seg.Base, c.stats.From), seg.Next)
		if err != nil {
			return nil, err
		}
		count += len(aborted)
		if count >= maxAborted {
			c.stats.UpTo = seg.Next
		}
	}
	return c.log.Aborted(c.log.Start(), c.stats.UpTo)
}

// keepFrom returns the offset from which tombstones and markers stay, because the records that they cancel may still exist.
func (c *cleaning) keepFrom(segments []storage.SegmentInfo) int64 {
	from := min(c.log.KeepTombstonesFrom(), c.log.RepairedFrom())
	for _, seg := range segments {
		if seg.HasDamage {
			return min(from, seg.Base)
		}
	}
	return from
}

// retention returns delete.retention.ms; without a limit, tombstones are never deleted.
func retention(c storage.LogConfig, now steady.Time) int64 {
	if c.DeleteRetention < 0 {
		return math.MaxInt64 - now.StampMilli()
	}
	return c.DeleteRetention.Milliseconds()
}

// fillMap reads the dirty part, up to its end or until the map is full.
func (c *cleaning) fillMap(segments []storage.SegmentInfo, aborted []storage.AbortedTxn) error {
	from, upTo := c.stats.From, c.stats.UpTo
	c.keys.seen(from - 1)
	t := newTxns(aborted)
	add := func(v batch.View) error {
		if v.Attributes().Control() {
			if _, _, err := t.marker(v); err != nil {
				return err
			}
		} else if !t.data(v) && v.LastOffset() >= from {
			if err := c.addKeys(v); err != nil {
				return err
			}
		}
		if v.LastOffset() >= from {
			c.keys.seen(v.LastOffset())
		}
		return nil
	}
	for _, seg := range segments {
		if seg.Next <= from || seg.Base >= upTo {
			continue
		}
		n, err := c.each(seg, add)
		c.stats.MapBytes += n
		if errors.Is(err, errMapFull) {
			return nil
		}
		if err != nil {
			return err
		}
		c.keys.seen(seg.Next - 1)
	}
	return nil
}

// errMapFull ends the reading of keys; the cleaning continues with the keys read so far.
var errMapFull = errors.New("clean: key map is full")

// addKeys adds the keys of v's records to the map.
func (c *cleaning) addKeys(v batch.View) error {
	return v.EachInTurn(func(rec batch.Record) error {
		offset := v.BaseOffset() + int64(rec.OffsetDelta)
		if rec.Key != nil && offset >= c.stats.From && !c.keys.put(rec.Key, offset) {
			return errMapFull
		}
		return nil
	})
}

// cleanGroup copies the retained records of adjacent segments to one new segment, which replaces
// them.
func (c *cleaning) cleanGroup(f *filter, g []storage.SegmentInfo) error {
	out, err := c.log.NewCleaned(g[0].Base)
	if err != nil {
		return err
	}
	out.ExpectTruncations(c.truncations)
	old, err := c.copyGroup(f, g, out)
	if err != nil {
		return errors.Join(err, out.Discard())
	}
	err = c.log.Replace(old, out)
	if errors.Is(err, storage.ErrNotFound) {
		return errStopped // truncated, or deleted by retention, in the meantime
	}
	if err == nil {
		c.stats.Segments += len(g)
		c.stats.Groups++
	}
	return err
}

func (c *cleaning) copyGroup(f *filter, g []storage.SegmentInfo, to Output) ([]int64, error) {
	lost, err := c.log.Lost()
	if err != nil {
		return nil, err
	}
	out := &markingOutput{Output: to, log: c.log, lost: lost, next: max(g[0].Base, c.log.Start())}

	old := make([]int64, 0, len(g))
	for _, seg := range g {
		old = append(old, seg.Base)
		_, err := c.each(seg, func(v batch.View) error {
			kept, aborted, err := f.apply(v)
			if err == nil && kept != nil {
				if err = out.Append(kept); err == nil {
					err = c.throttle(len(kept))
				}
			}
			if err == nil && aborted != nil {
				err = out.AppendAborted(*aborted)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	out.SetModified(g[len(g)-1].LastModified)
	return old, out.markUpTo(g[len(g)-1].Next)
}

func (c *cleaning) throttle(n int) error {
	if c.stop() {
		return errStopped
	}
	if c.limiter == nil {
		return nil
	}
	return c.limiter.Wait(c.ctx, n)
}

// errAwaitsRepair ends a cleaning that has met damage which the log knows of. Later cleanings leave
// that segment out until it is repaired.
var errAwaitsRepair = errors.New("a segment is damaged")

// each calls fn for every batch of a segment, in order, and returns the number of bytes read.
func (c *cleaning) each(seg storage.SegmentInfo, fn func(batch.View) error) (read int64, err error) {
	read, err = c.eachChecked(seg, fn)
	if _, corrupt := errors.AsType[*storage.CorruptError](err); !corrupt {
		return read, err
	}
	if _, confirmed := errors.AsType[*storage.CorruptError](c.log.CheckSegment(seg.Base)); confirmed {
		return read, fmt.Errorf("%w: %w", errAwaitsRepair, err)
	}
	return read, err
}

// eachChecked verifies each checksum, because a rewritten batch would get a valid one and hide the
// damage, and the order of offsets, because the removal of a neighbour would hide a wrong one.
func (c *cleaning) eachChecked(seg storage.SegmentInfo, fn func(batch.View) error) (read int64, err error) {
	f, size, release, err := c.log.OpenSegment(seg.Base)
	if err != nil {
		return 0, err
	}
	defer release()
	defer c.buffer.shrink()

	next := seg.Base
	for pos := int64(0); pos < size; {
		b, err := c.buffer.read(f, pos, size)
		if err == nil {
			err = c.throttle(len(b))
		}
		if err != nil {
			return read, err
		}
		read += int64(len(b))

		for len(b) > 0 {
			v, rest, err := batch.Next(b)
			if errors.Is(err, batch.ErrIncomplete) {
				break
			}
			if err == nil {
				err = v.CheckCRC()
			}
			if err == nil && (v.BaseOffset() < next || v.NextOffset() > seg.Next) {
				err = &batch.CorruptError{Reason: "its offsets are not in order with those of its neighbours"}
			}
			if err == nil {
				next = v.NextOffset()
				err = fn(v)
			}

			if errors.Is(err, batch.ErrCorrupt) {
				return read, &storage.CorruptError{Path: seg.Path, Pos: pos, Offset: seg.Base, Next: -1, Reason: err.Error()}
			}
			if err != nil {
				return read, err
			}

			pos += int64(len(v))
			b = rest
		}
	}
	return read, nil
}

// buffer reads ranges of whole batches. It grows for a larger batch, and shrinks again after the
// segment.
type buffer struct {
	size int
	b    []byte
}

// read returns bytes of f from pos on, beginning with a whole batch.
func (b *buffer) read(f vfs.File, pos, size int64) ([]byte, error) {
	if len(b.b) < b.size {
		b.b = make([]byte, b.size)
	}
	for {
		p := b.b[:min(int64(len(b.b)), size-pos)]
		if n, err := f.ReadAt(p, pos); err != nil && !(errors.Is(err, io.EOF) && n == len(p)) {
			return nil, fmt.Errorf("read %s at %d: %w", f.Name(), pos, err)
		}
		if _, _, err := batch.Next(p); !errors.Is(err, batch.ErrIncomplete) {
			return p, nil // whole, or damaged, which the caller detects
		}
		// The batch is incomplete, so its length, if it was read, is valid.
		need := int64(batch.HeaderSize)
		if len(p) >= batch.LogOverhead {
			need = int64(binary.BigEndian.Uint32(p[8:])) + batch.LogOverhead
		}
		if need > size-pos {
			return nil, &storage.CorruptError{Path: f.Name(), Pos: pos, Offset: -1, Next: -1, Reason: "segment ends within a batch"}
		}
		b.b = make([]byte, need)
	}
}

func (b *buffer) shrink() {
	if len(b.b) > b.size {
		b.b = nil
	}
}
