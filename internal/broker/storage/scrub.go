// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"time"

	"gregor/internal/broker/storage/segment"
)

// The scrubber reads old data again, at most scrubRate bytes a second, so that damage is
// found while other replicas still have the records. In each round it reads the sealed
// segments of all logs, by name and base offset; the list of logs is made at the start of a
// round. Each segment counts segmentOpenCost bytes in addition to what is read: otherwise many
// small segments would keep a processor busy with opening files. For the same reason it rests
// after a round, a second for each logsPerRest logs.
const (
	scrubEvery      = time.Second
	segmentOpenCost = 32 << 10
	logsPerRest     = 100
)

// scrubPosition is the position at which the scrubber continues.
type scrubPosition struct {
	round []Name // nil: a new round begins
	log   int    // index into round
	base  int64  // of the segment, -1: the log's first
	pos   int64  // in it, -1: done
	rest  int    // calls of scrubSome until the next round
}

// SetScrubRate sets how many bytes a second the scrubber reads; 0 stops it.
func (d *Dir) SetScrubRate(bytesPerSecond int64) {
	d.scrubRate.Store(bytesPerSecond)
	d.maintenance.wakeUp()
}

// ScrubRate is the present rate in bytes a second.
func (d *Dir) ScrubRate() int64 { return d.scrubRate.Load() }

func (d *Dir) scrubSome() {
	budget := d.scrubRate.Load()
	for rounds := 0; budget > 0 && rounds < 2 && d.Err() == nil; {
		if at := &d.maintenance.scrub; at.rest > 0 {
			at.rest--
			return
		}
		l, s := d.nextToScrub()
		if l == nil {
			rounds++
			continue
		}
		n, done := d.scrubSegment(l, s, budget)
		budget -= n
		if done {
			d.maintenance.scrub.pos = -1
		}
		s.Release()
	}
}

// nextToScrub returns the next segment, acquired; nil after the last of a round.
func (d *Dir) nextToScrub() (*Log, *segment.Segment) {
	at := &d.maintenance.scrub
	if at.round == nil {
		*at = scrubPosition{round: d.Logs(), base: -1}
	}
	for ; at.log < len(at.round); at.log, at.base = at.log+1, -1 {
		d.mu.Lock()
		l := d.logs[at.round[at.log]]
		d.mu.Unlock()
		if l == nil || l.closed.Load() {
			continue
		}
		for _, s := range l.coldSegments() {
			same := s.Base() == at.base
			if s.Base() < at.base || same && at.pos < 0 || !s.Acquire() {
				continue
			}
			if !same {
				at.base, at.pos = s.Base(), 0
			}
			return l, s
		}
	}
	at.round, at.rest = nil, len(at.round)/logsPerRest
	return nil, nil
}

// coldSegments returns the segments that are not appended to.
func (l *Log) coldSegments() []*segment.Segment {
	if k := l.catalogued(); k != nil {
		cfg := l.dir.segmentConfig(l, l.cfg.Load())
		segs := make([]*segment.Segment, len(k.segs))
		for i, s := range k.segs {
			segs[i] = segment.Open(cfg, l.path, s)
		}
		return segs
	}
	segs := *l.segs.Load()
	return segs[:max(len(segs)-1, 0)]
}

// scrubSegment checks up to budget bytes of a segment. It returns how many bytes that counts
// for, and whether the end of the segment was reached.
func (d *Dir) scrubSegment(l *Log, s *segment.Segment, budget int64) (n int64, done bool) {
	from := d.maintenance.scrub.pos
	pos, err := s.Scrub(from, budget)
	if err != nil {
		_ = l.ioError(err)
		return segmentOpenCost, true
	}
	d.maintenance.scrub.pos = pos
	size, _ := s.Tail()
	n = max(pos-from, 1)
	if from == 0 {
		n += segmentOpenCost
	}
	return n, pos >= size
}
