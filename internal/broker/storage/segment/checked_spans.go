// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"slices"
	"time"
)

// A check counts for between one and two generations. That is long enough for the consumers and
// followers at the end of a log, whose reads then cost no check at all. Everything older is checked
// again, because a disk or its cache can change bytes at any time.
//
// That bytes are in the page cache does not prove that they were checked, because read-ahead loads pages again.
// From the page cache the check costs 0.2 CPU-seconds for each GB in batches of 16 KiB, and 0.5 in batches of
// 200 bytes (go test ./internal/broker/storage -run '^$' -bench ReadOld, medians of three runs on two cores of
// an AMD EPYC). Serving a GB without a check takes 0.3. bench/kafka/run -rows from-start measures that path.
const checkGeneration = 2 * time.Second

// CheckLifetime is the longest time for which bytes count as checked.
const CheckLifetime = 2 * checkGeneration

// span is the bytes [from, upTo) of a segment.
type span struct{ from, upTo int64 }

// spans are ascending and disjoint.
type spans []span

const spansMax = 256

// checkedSpans are the bytes that were appended or checked recently. The zero value has none.
type checkedSpans struct {
	newer, older spans
	since        time.Time // the beginning of the generation of newer
	// ever reaches from the lowest to the highest byte that was in use, and does not expire.
	ever span
}

func (c *checkedSpans) add(n span, now time.Time) {
	if n.from >= n.upTo {
		return
	}
	c.expire(now)
	c.newer = c.newer.with(n)
	c.noteUse(n)
}

// noteUse records a use of bytes that does not make them count as checked.
func (c *checkedSpans) noteUse(n span) {
	if c.ever == (span{}) {
		c.ever = n
	}
	c.ever = span{min(c.ever.from, n.from), max(c.ever.upTo, n.upTo)}
}

// firstUnchecked returns the first part of want that has to be checked, which is empty if there is none.
func (c *checkedSpans) firstUnchecked(want span, now time.Time) span {
	c.expire(now)
	for {
		rest := c.older.firstGap(c.newer.firstGap(want))
		if rest.from == want.from {
			return rest
		}
		want.from = rest.from
	}
}

// truncate forgets the bytes from pos on.
func (c *checkedSpans) truncate(pos int64) {
	c.newer = c.newer.below(pos)
	c.older = c.older.below(pos)
}

// expire drops the generations that have ended. No timer does that, so an idle segment costs nothing.
func (c *checkedSpans) expire(now time.Time) {
	switch age := now.Sub(c.since); {
	case age >= CheckLifetime:
		c.newer, c.older = c.newer[:0], c.older[:0]
		c.since = now
	case age >= checkGeneration:
		c.newer, c.older = c.older[:0], c.newer
		c.since = c.since.Add(checkGeneration)
	}
}

// freeExpired gives up the memory of the spans, unless some still count.
func (c *checkedSpans) freeExpired(now time.Time) {
	c.expire(now)
	if len(c.newer)+len(c.older) == 0 {
		c.newer, c.older = nil, nil
	}
}

// with adds n, and joins it with the spans that it touches.
func (all spans) with(n span) spans {
	if k := len(all); k > 0 && all[k-1].upTo == n.from { // an append
		all[k-1].upTo = n.upTo
		return all
	}
	i := 0
	for i < len(all) && all[i].upTo < n.from {
		i++
	}
	j := i
	for j < len(all) && all[j].from <= n.upTo {
		n = span{min(n.from, all[j].from), max(n.upTo, all[j].upTo)}
		j++
	}
	all = slices.Replace(all, i, j, n)
	if len(all) <= spansMax {
		return all
	}
	// The smallest span is the cheapest to check again.
	smallest := 0
	for k, c := range all {
		if c.upTo-c.from < all[smallest].upTo-all[smallest].from {
			smallest = k
		}
	}
	return slices.Delete(all, smallest, smallest+1)
}

// firstGap returns the first part of want that no span covers. If there is none, it is empty and at the end of want.
func (all spans) firstGap(want span) span {
	for _, c := range all {
		if want.from < c.from {
			want.upTo = min(want.upTo, c.from)
			break
		}
		want.from = min(max(want.from, c.upTo), want.upTo)
	}
	return want
}

func (all spans) below(pos int64) spans {
	for i := range all {
		all[i].upTo = min(all[i].upTo, pos)
	}
	return slices.DeleteFunc(all, func(c span) bool { return c.from >= c.upTo })
}

// UsedLately tells whether all bytes of [from, upTo) have passed through the page cache within
// CheckLifetime, by an append or by the check of a read. Bytes that were written from a tail do not count.
func (s *Segment) UsedLately(from, upTo int64) bool {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	unchecked := s.checked.firstUnchecked(span{from, upTo}, now)
	return unchecked.from >= unchecked.upTo
}
