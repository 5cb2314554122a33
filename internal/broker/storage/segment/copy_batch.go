// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"io"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/index"
	"gregor/internal/protocol/batch"
)

// CopyBatch returns the checked batch that holds an offset, in the memory of buffer if that is large
// enough. It is a shortcut for scattered reads, with far fewer system calls than Read. It returns
// nil for anything unusual, such as a gap, damage or an error, and leaves it to Read to tell these apart.
func (s *Segment) CopyBatch(h vfs.File, offset int64, buffer []byte) batch.View {
	size, next := s.End()
	if offset < s.base || offset >= next {
		return nil
	}
	e, isEntry, bad, err := s.interpolateEntry(offset, next)
	if err != nil || bad != "" {
		return nil
	}

	// The checksum does not cover the base offset, so the index entry or the preceding batch must confirm it.
	var found span
	base := s.base
	bad, err = s.walkFrom(h, e, isEntry, size, func(pos int64, v batch.View) error {
		if v.LastOffset() < offset {
			base = v.NextOffset()
			return nil
		}
		if isEntry && pos == e.Position {
			base = v.BaseOffset()
		}
		found, buffer = span{pos, pos + int64(v.Size())}, append(buffer[:0], v...)
		return errStop
	})
	n := int(found.upTo - found.from)
	if err != nil || bad != "" || n == 0 || n > walkBuffer { // A damaged length must not cause a huge allocation.
		return nil
	}

	if len(buffer) < n { // The walk has read only the header.
		buffer = slices.Grow(buffer[:0], n)[:n]
		got, _ := h.ReadAt(buffer, found.from)
		buffer = buffer[:got]
	}
	v, err := batch.Parse(buffer)
	if err != nil || v.BaseOffset() != base || v.LastOffset() < offset || v.CheckCRC() != nil || s.checkHeader(v) != nil {
		return nil
	}
	return v
}

// interpolateEntry is entryByOffset for a segment that is known to end at offset next.
func (s *Segment) interpolateEntry(offset, next int64) (e index.Entry, ok bool, bad string, err error) {
	buffer := hopBuffers.Get().(*[]byte)
	defer hopBuffers.Put(buffer)
	return s.entryFor(offset, (*index.Offset).Lookup, func(file io.ReaderAt, size, base, _ int64) (index.Entry, bool, error) {
		return index.InterpolateFile(file, size, base, next, offset, *buffer)
	})
}
