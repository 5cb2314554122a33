// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"sort"
	"sync/atomic"
	"time"

	"gregor/internal/broker/storage/missing"
	"gregor/internal/broker/storage/segment"
)

// The scrubber reads old data again at a limited rate, so that damage is found while other replicas
// still have the records. In each round it reads all segments of all logs, including the active
// segments, in the order of names and base offsets. The list of logs is made at the start of a
// round. A log is read only up to the end that it had when its turn came, so that a log which grows
// faster than it is read does not keep the other logs waiting.
//
// Each segment counts as segmentOpenCost bytes in addition to the bytes that are read. Otherwise
// many small segments would keep a processor busy with opening files. For the same reason the
// scrubber rests after a round: one second for each logsPerRest logs, and at least leastRest
// seconds.
const (
	scrubEvery      = time.Second
	segmentOpenCost = 32 << 10
	logsPerRest     = 100
	leastRest       = 10
)

// scrubber checks the old data of one directory. The directory's maintenance goroutine runs it.
type scrubber struct {
	dir *Dir
	scrubRound
	// rate is in bytes a second, and 0 stops the scrubber. Any goroutine may set rate and onGap.
	rate  atomic.Int64
	onGap atomic.Pointer[func(*Log, missing.Range)]
}

// scrubRound is the position at which the scrubber continues. Only the scrubber's goroutine uses it.
type scrubRound struct {
	round []Name // round has the logs of this round, or is nil between rounds.
	log   int    // log is an index into round.
	base  int64  // base is the base offset of the segment, or -1 for the log's first segment.
	pos   int64  // pos is the byte position in the segment, or -1 at its end.
	end   logEnd // end is the end that the log had when its turn came.
	rest  int    // rest is the number of calls of step until the next round.
	gaps  gapSearch
}

// logEnd is the base offset and the size of a log's last segment.
type logEnd struct{ base, size int64 }

// SetScrubRate sets how many bytes a second the scrubber reads; 0 stops it.
func (d *Dir) SetScrubRate(bytesPerSecond int64) {
	d.scrubber.rate.Store(bytesPerSecond)
	d.maintenance.wakeUp()
}

// OnGap makes the scrubber call f for each gap that it finds from now on. The scrubber holds no
// lock during the call, so f may write files.
func (d *Dir) OnGap(f func(l *Log, gap missing.Range)) { d.scrubber.onGap.Store(&f) }

// ScrubRate is the present rate in bytes a second.
func (d *Dir) ScrubRate() int64 { return d.scrubber.rate.Load() }

// step reads the bytes of one second.
func (c *scrubber) step() {
	budget := c.rate.Load()
	for rounds := 0; budget > 0 && rounds < 2 && c.dir.Err() == nil; {
		if c.rest > 0 {
			c.rest--
			return
		}
		l, s := c.nextSegment()
		if l == nil {
			rounds++
			continue
		}
		n, done := c.scrubSegment(l, s, budget)
		budget -= n
		if done {
			c.pos = -1
		}
		s.Release()
	}
}

// nextSegment acquires and returns the next segment. It returns nil after the last segment of a
// round.
func (c *scrubber) nextSegment() (*Log, *segment.Segment) {
	d := c.dir
	if c.round == nil {
		c.scrubRound = scrubRound{round: d.Logs(), base: -1}
	}
	for ; c.log < len(c.round); c.log, c.base = c.log+1, -1 {
		l, _ := d.logs.find(c.round[c.log])
		if l == nil || l.closed.Load() {
			continue
		}
		count, segmentAt := segmentsToScrub(l)
		if c.base < 0 && count > 0 {
			last := segmentAt(count - 1)
			c.end.base = last.Base()
			c.end.size, _ = last.End()
			c.gaps = gapSearch{log: l, next: segmentAt(0).Base()}
		}
		for i := sort.Search(count, func(i int) bool { return segmentAt(i).Base() >= c.base }); i < count; i++ {
			s := segmentAt(i)
			same := s.Base() == c.base
			done := same && c.pos < 0
			if size, _ := s.End(); done || size == 0 || s.Base() > c.end.base || !s.Acquire() {
				continue
			}
			if !same {
				c.base, c.pos = s.Base(), 0
			}
			return l, s
		}
		c.gaps.end()
	}
	c.round, c.rest = nil, max(len(c.round)/logsPerRest, leastRest)
	return nil, nil
}

// segmentsToScrub returns the segments without opening the log. If the log is not open, each
// segment is created when it is asked for.
func segmentsToScrub(l *Log) (count int, at func(i int) *segment.Segment) {
	if k := l.catalogued(); k != nil {
		cfg := l.dir.segmentConfig(l, l.cfg.Load())
		return len(k.segs), func(i int) *segment.Segment { return segment.Open(cfg, l.path, k.segs[i]) }
	}

	segs := *l.segs.Load()
	return len(segs), func(i int) *segment.Segment { return segs[i] }
}

// scrubSegment checks up to budget bytes of a segment. It returns how many bytes that counts
// for, and whether the end of the segment was reached.
func (c *scrubber) scrubSegment(l *Log, s *segment.Segment, budget int64) (n int64, done bool) {
	from := c.pos
	if l.filesOpen.Load() {
		// This spares a later search the work. The check below finds the same errors.
		_ = l.times.check(s, l.times.liveRange(s), budget)
	}
	pos, err := s.Scrub(from, budget, c.gaps.visit)
	if err != nil {
		_ = l.ioError(err)
		return segmentOpenCost, true
	}
	c.pos = pos
	size, _ := s.End()
	if end := c.end; s.Base() == end.base {
		size = min(size, end.size)
	}
	n = max(pos-from, 1)
	if from == 0 {
		n += segmentOpenCost
	}
	return n, pos >= size
}
