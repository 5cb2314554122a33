// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"sort"
	"sync/atomic"
	"time"

	"gregor/internal/broker/storage/segment"
)

// The scrubber reads old data again, at most scrubRate bytes a second, so that damage is
// found while other replicas still have the records. In each round it reads all
// segments of all logs, the active ones too, by name and base offset. The list of logs is made at
// the start of a round, and a log is read up to the end that it had when its turn came, so that one
// that grows faster than it is read does not keep the others waiting.
//
// Each segment counts segmentOpenCost bytes in addition to what is read: otherwise many
// small segments would keep a processor busy with opening files. For the same reason it rests
// after a round, a second for each logsPerRest logs, and leastRest seconds at least.
const (
	scrubEvery      = time.Second
	segmentOpenCost = 32 << 10
	logsPerRest     = 100
	leastRest       = 10
)

// scrubPosition is the position at which the scrubber continues, and whom it tells of gaps.
type scrubPosition struct {
	scrubRound
	onGap atomic.Pointer[func(*Log, LostRecords)]
}

// scrubRound belongs to the scrubber's goroutine.
type scrubRound struct {
	round []Name // nil: a new round begins
	log   int    // index into round
	base  int64  // of the segment, -1: the log's first
	pos   int64  // in it, -1: done
	end   logEnd // of the log, when its turn came
	rest  int    // calls of scrubSome until the next round
	gaps  gapSearch
}

// logEnd is the base offset and the size of a log's last segment.
type logEnd struct{ base, size int64 }

// SetScrubRate sets how many bytes a second the scrubber reads; 0 stops it.
func (d *Dir) SetScrubRate(bytesPerSecond int64) {
	d.scrubRate.Store(bytesPerSecond)
	d.maintenance.wakeUp()
}

// OnGap has the scrubber call f for each gap that it finds from now on, without a lock. f may write files.
func (d *Dir) OnGap(f func(l *Log, gap LostRecords)) { d.maintenance.scrub.onGap.Store(&f) }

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
		at.scrubRound = scrubRound{round: d.Logs(), base: -1}
	}
	for ; at.log < len(at.round); at.log, at.base = at.log+1, -1 {
		d.mu.Lock()
		l := d.logs[at.round[at.log]]
		d.mu.Unlock()
		if l == nil || l.closed.Load() {
			continue
		}
		count, segmentAt := l.segmentsToScrub()
		if at.base < 0 && count > 0 {
			last := segmentAt(count - 1)
			at.end.base = last.Base()
			at.end.size, _ = last.End()
			at.gaps = gapSearch{log: l, next: segmentAt(0).Base()}
		}
		for i := sort.Search(count, func(i int) bool { return segmentAt(i).Base() >= at.base }); i < count; i++ {
			s := segmentAt(i)
			same := s.Base() == at.base
			done := same && at.pos < 0
			if size, _ := s.End(); done || size == 0 || s.Base() > at.end.base || !s.Acquire() {
				continue
			}
			if !same {
				at.base, at.pos = s.Base(), 0
			}
			return l, s
		}
		at.gaps.end()
	}
	at.round, at.rest = nil, max(len(at.round)/logsPerRest, leastRest)
	return nil, nil
}

// segmentsToScrub returns the segments without opening the log. Those of a closed log are made as they are asked for.
func (l *Log) segmentsToScrub() (count int, at func(i int) *segment.Segment) {
	if k := l.catalogued(); k != nil {
		cfg := l.dir.segmentConfig(l, l.cfg.Load())
		return len(k.segs), func(i int) *segment.Segment { return segment.Open(cfg, l.path, k.segs[i]) }
	}

	segs := *l.segs.Load()
	return len(segs), func(i int) *segment.Segment { return segs[i] }
}

// scrubSegment checks up to budget bytes of a segment. It returns how many bytes that counts
// for, and whether the end of the segment was reached.
func (d *Dir) scrubSegment(l *Log, s *segment.Segment, budget int64) (n int64, done bool) {
	from := d.maintenance.scrub.pos
	if l.filesOpen.Load() {
		// This spares a later search the work. The check below finds the same errors.
		_ = l.checkTimes(s, l.liveRange(s), budget)
	}
	pos, err := s.Scrub(from, budget, d.maintenance.scrub.gaps.visit)
	if err != nil {
		_ = l.ioError(err)
		return segmentOpenCost, true
	}
	d.maintenance.scrub.pos = pos
	size, _ := s.End()
	if end := d.maintenance.scrub.end; s.Base() == end.base {
		size = min(size, end.size)
	}
	n = max(pos-from, 1)
	if from == 0 {
		n += segmentOpenCost
	}
	return n, pos >= size
}
