// SPDX-License-Identifier: Apache-2.0

package replica

// When the high watermark or the last stable offset rises, the waiting fetches must learn how many bytes have become readable.
// The log knows that only from its files, which must not be read under the partition's mutex. The bytes of the last append are
// no answer either: a marker of 78 bytes can make a transaction of 50 KB readable. Nor is the share of the offsets, because one
// record can be larger than a thousand others.
//
// So a partition remembers the sizes of the appends above each of the two offsets. Where it cannot be exact, it counts too many
// bytes, which only ends a wait early.

import "slices"

// maxSpans bounds the memory of a long transaction. Beyond it, neighbouring appends are merged.
const maxSpans = 64

// appendSizes has the sizes of the appends that readers of one isolation level cannot see yet. The zero value knows none.
type appendSizes struct {
	// first is the offset at which the first span begins. Each further span begins where the one before it ends.
	first int64
	spans []span
}

// span is one append, or several that follow each other.
type span struct{ next, bytes int64 }

func (s *appendSizes) end() int64 {
	if len(s.spans) == 0 {
		return s.first
	}
	return s.spans[len(s.spans)-1].next
}

// add notes that bytes have moved the log end from one offset to next. The two are equal for an append that a concurrent one
// has overtaken. If the log has changed in another way since the last call, as by a truncation, the earlier sizes are forgotten.
func (s *appendSizes) add(from, next int64, bytes int) {
	if from != s.end() {
		s.first, s.spans = from, s.spans[:0]
	}
	if len(s.spans) == maxSpans {
		s.merge()
	}
	s.spans = append(s.spans, span{next, int64(bytes)})
}

// merge frees about half of the spans or more. A merged span has at most a sixteenth of all bytes.
func (s *appendSizes) merge() {
	var total int64
	for _, x := range s.spans {
		total += x.bytes
	}

	merged := s.spans[:1]
	for _, x := range s.spans[1:] {
		if last := &merged[len(merged)-1]; last.bytes+x.bytes <= total/(maxSpans/4) {
			*last = span{x.next, last.bytes + x.bytes}
		} else {
			merged = append(merged, x)
		}
	}
	s.spans = merged
}

// take returns at least the bytes from one offset up to a higher one, and forgets the appends below that. It returns ManyBytes
// if it does not know them, as after a restart.
func (s *appendSizes) take(from, upTo int64) int {
	isKnown := s.first <= from && upTo <= s.end()

	var bytes int64
	taken := 0
	for ; taken < len(s.spans) && s.spans[taken].next <= upTo; taken++ {
		s.first, bytes = s.spans[taken].next, bytes+s.spans[taken].bytes
	}
	s.spans = slices.Delete(s.spans, 0, taken)

	if !isKnown {
		return ManyBytes
	}
	if s.first < upTo { // The offset is within a span, which counts now and again with its rest.
		bytes += s.spans[0].bytes
	}
	return int(min(bytes, ManyBytes))
}
