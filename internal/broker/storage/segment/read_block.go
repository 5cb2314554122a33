// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"io"
	"math"

	"gregor/internal/broker/storage/index"
)

// A reader that catches up asks for neighbouring entries of the offset index. So a segment keeps the block of the file in which the
// last search has ended, until ForgetReads, a truncation or a rebuild.

// searchInMemory is Offset.Lookup or Offset.Before.
type searchInMemory func(x *index.Offset, target int64) (index.Entry, bool)

// searchReadBlock finds an entry only if a later one in the block proves that it is the last that fits.
func (s *Segment) searchReadBlock(search searchInMemory, target int64) (index.Entry, bool) {
	block := s.readBlock.Load()
	if block == nil {
		return index.Entry{}, false
	}

	e, ok := search(block, target)
	last, _ := block.Before(math.MaxInt64)
	return e, ok && e != last
}

// blockReader is the index file for one search, whose last read is a block.
type blockReader struct {
	file io.ReaderAt
	// cuts is Segment.cuts before the search.
	cuts  int
	reads int
	last  []byte
}

func (s *Segment) newBlockReader(file io.ReaderAt) *blockReader {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &blockReader{file: file, cuts: s.cuts}
}

func (r *blockReader) ReadAt(b []byte, position int64) (int, error) {
	r.reads++
	r.last = b
	return r.file.ReadAt(b, position)
}

// keepBlock follows a successful search. A file that one read covers is not worth the memory.
func (s *Segment) keepBlock(r *blockReader) {
	if r.reads <= 1 {
		return
	}
	block, err := index.ParseOffset(s.base, r.last)
	if err != nil {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cuts == r.cuts {
		s.readBlock.Store(block)
	}
}
