// SPDX-License-Identifier: Apache-2.0

package segment

// mark is a boundary between batches that a read or an append has just found. The next read usually begins there.
// Any log may have gaps, so the offset is always the base offset of the batch at pos, unless the segment ends there.
type mark struct{ offset, pos int64 }

const marksMax = 128

func (s *Segment) markLocked(offset, pos int64) {
	if len(s.marks) < marksMax {
		s.marks = append(s.marks, mark{offset, pos})
		s.markAt = len(s.marks)
		return
	}
	s.markAt %= marksMax
	s.marks[s.markAt] = mark{offset, pos}
	s.markAt++
}

// markAppendLocked marks the end of an append whose first batch begins at offset first. It precedes the change of s.next.
func (s *Segment) markAppendLocked(first int64, end mark) {
	if first != s.next { // The mark of the former end has the offset at which the gap begins.
		s.marks, s.markAt = s.marks[:0], 0
	}
	s.markLocked(end.offset, end.pos)
}

// marked returns the position of a recently found boundary.
func (s *Segment) marked(offset int64) (int64, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := 0; i < len(s.marks); i++ {
		m := s.marks[(s.markAt-1-i+2*marksMax)%len(s.marks)]
		if m.offset == offset {
			return m.pos, true
		}
	}
	return 0, false
}
