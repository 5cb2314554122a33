// SPDX-License-Identifier: Apache-2.0

package segment

// mark is a boundary between batches that a read or an append has just found. The next read usually begins there.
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
