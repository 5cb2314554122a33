// SPDX-License-Identifier: Apache-2.0

package record

import (
	"bytes"
	"cmp"
	"context"
	"hash/crc32"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/service/console/view"
)

const (
	windowBytes  = 4 << 20
	firstWindow  = 64       // offsets
	pendingBytes = 16 << 20 // for the matches of all partitions that wait for their turn
)

// Search merges the matches of several partitions by time. Within a partition the order is that of the
// offsets. For the newest first it reads windows from the end backwards, and each window forwards.
type Search struct {
	Log    Fetcher
	Match  func(*kgo.Record) bool
	Oldest bool // first

	Bytes   int64 // read so far
	Reached int64 // the timestamp that it has come to

	cursors []*cursor // the next one first
}

type cursor struct {
	partition int32
	rank      int   // lower ranks are searched to their end first
	from, to  int64 // not read yet
	pending   []hit // in the order of delivery
	frontier  int64 // the timestamp next to what is not read yet
	window    int64 // offsets
	density   int64 // bytes per offset
}

type hit struct {
	offset, time int64
	size         int
	record       *kgo.Record // nil if it is too large to wait in memory
}

// KeyPartitions returns where the default partitioners of Java and of librdkafka put a key.
func KeyPartitions(key []byte, partitions int) []int32 {
	java := kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: key}, partitions)
	return []int32{int32(java), int32(crc32.ChecksumIEEE(key) % uint32(partitions))}
}

// Start sets what to search. The preferred partitions come before all others.
func (s *Search) Start(ranges []Range, preferred []int32) {
	for _, r := range ranges {
		c := &cursor{partition: r.Partition, from: int64(r.From), to: int64(r.To), window: firstWindow, frontier: math.MaxInt64}
		if s.Oldest {
			c.frontier = math.MinInt64
		}
		if !slices.Contains(preferred, r.Partition) {
			c.rank = 1
		}
		if c.from < c.to {
			s.cursors = append(s.cursors, c)
		}
	}
	slices.SortFunc(s.cursors, s.compare)
}

func (c *cursor) time() int64 {
	if len(c.pending) > 0 {
		return c.pending[0].time
	}
	return c.frontier
}

func (s *Search) compare(a, b *cursor) int {
	byTime := cmp.Compare(b.time(), a.time())
	if s.Oldest {
		byTime = -byTime
	}
	return cmp.Or(a.rank-b.rank, byTime, cmp.Compare(a.partition, b.partition))
}

// Done tells whether everything has been searched and delivered.
func (s *Search) Done() bool { return len(s.cursors) == 0 }

// Rest returns the ranges with which another search continues this one, and their number of offsets.
func (s *Search) Rest() (rest []Range, offsets int64) {
	for _, c := range s.cursors {
		from, to := c.from, c.to
		if len(c.pending) > 0 && s.Oldest {
			from = c.pending[0].offset
		} else if len(c.pending) > 0 {
			to = c.pending[0].offset + 1
		}
		rest, offsets = append(rest, Range{c.partition, view.Int64(from), view.Int64(to)}), offsets+to-from
	}
	return rest, offsets
}

// Step returns the next match, or reads one window and returns nil. The search must not be done. The match is
// valid until the next step.
func (s *Search) Step(ctx context.Context) (r *kgo.Record, err error) {
	c := s.cursors[0]
	if t := c.time(); t != math.MinInt64 && t != math.MaxInt64 {
		s.Reached = t
	}
	switch {
	case len(c.pending) > 0:
		r, err = s.deliver(ctx, c)
	case s.Oldest:
		err = s.readForward(ctx, c)
	default:
		err = s.readBackward(ctx, c)
	}
	s.cursors = slices.Delete(s.cursors, 0, 1)
	if c.from < c.to || len(c.pending) > 0 {
		i, _ := slices.BinarySearchFunc(s.cursors, c, s.compare)
		s.cursors = slices.Insert(s.cursors, i, c)
	}
	return r, err
}

func (s *Search) deliver(ctx context.Context, c *cursor) (r *kgo.Record, err error) {
	r = c.pending[0].record
	if r == nil {
		r, err = Get(ctx, s.Log, c.partition, c.pending[0].offset)
	}
	if err == nil {
		c.pending = c.pending[1:]
	}
	return r, err
}

// fetch reads about so many offsets, and none beyond the cursor's range.
func (s *Search) fetch(ctx context.Context, c *cursor, at, offsets int64) (Chunk, error) {
	chunk, err := s.Log.Fetch(ctx, c.partition, at, int(min(min(offsets, fetchBytes)*c.density+16<<10, fetchBytes)))
	s.Bytes += int64(chunk.Bytes)
	if chunk.Next > at {
		c.density = int64(chunk.Bytes)/(chunk.Next-at) + 1
	} else {
		chunk.Next = c.to
	}
	chunk.Records = slices.DeleteFunc(chunk.Records, func(r *kgo.Record) bool { return r.Offset >= c.to })
	return chunk, err
}

func (s *Search) share() int { return pendingBytes / len(s.cursors) }

func (s *Search) readForward(ctx context.Context, c *cursor) error {
	chunk, err := s.fetch(ctx, c, c.from, c.window)
	if err != nil {
		return err
	}
	c.from, c.window = min(chunk.Next, c.to), min(c.window*8, fetchBytes)
	held := 0
	for _, r := range chunk.Records {
		if held > s.share() {
			c.from = r.Offset
			break
		}
		c.frontier = r.Timestamp.UnixMilli()
		if s.Match(r) {
			h := s.hold(r)
			c.pending, held = append(c.pending, h), held+h.size
		}
	}
	return nil
}

func (s *Search) readBackward(ctx context.Context, c *cursor) error {
	var hits []hit
	start, frontier, read, held := max(c.from, c.to-c.window), int64(math.MaxInt64), 0, 0
	for at := start; at < c.to; {
		if read > 4*windowBytes { // the log is denser here, as after a gap that compaction has left
			c.window = max((c.to-at)/2, 1)
			return nil
		}
		chunk, err := s.fetch(ctx, c, at, c.to-at)
		if err != nil {
			return err
		}
		at = chunk.Next
		if len(chunk.Records) > 0 {
			read, frontier = read+chunk.Bytes, min(frontier, chunk.Records[0].Timestamp.UnixMilli())
		}
		for _, r := range chunk.Records {
			if s.Match(r) {
				h := s.hold(r)
				hits, held = append(hits, h), held+h.size
			}
			for ; held > s.share() && len(hits) > 1; hits = hits[1:] { // a later window finds it again
				start, held, hits[0] = hits[0].offset+1, held-hits[0].size, hit{}
			}
		}
	}
	if start > max(c.from, c.to-c.window) {
		frontier = hits[0].time
	}
	if frontier != math.MaxInt64 {
		c.frontier = frontier
	}
	slices.Reverse(hits)
	growth := min(8, windowBytes/float64(read+1), float64(s.share())/float64(held+1))
	c.pending, c.to, c.window = hits, start, int64(min(float64(c.to-start)*growth+1, 1<<60))
	return nil
}

// hold copies a record, because the next fetch reuses its memory.
func (s *Search) hold(r *kgo.Record) hit {
	const recordOverhead, headerOverhead = 250, 40
	h := hit{offset: r.Offset, time: r.Timestamp.UnixMilli(), size: recordOverhead + client.BatchSize(r) + headerOverhead*len(r.Headers)}
	if h.size <= s.share() {
		own := *r
		own.Key, own.Value, own.Headers, own.Context = bytes.Clone(r.Key), bytes.Clone(r.Value), nil, nil
		for _, header := range r.Headers {
			own.Headers = append(own.Headers, kgo.RecordHeader{Key: strings.Clone(header.Key), Value: bytes.Clone(header.Value)})
		}
		h.record = &own
	}
	return h
}
