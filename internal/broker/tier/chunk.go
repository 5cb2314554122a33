// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/batch"
)

// chunk is a verified chunk in the cache. Only its atomic fields change once it is there.
type chunk struct {
	plan.Chunk
	aborted []storage.AbortedTxn // those that overlap it
	path    string               // of its file; "": it is in bytes
	bytes   []byte
	marks   []mark
	loaded  time.Time
	checked atomic.Pointer[time.Time]

	depth    int          // of the read-ahead that has loaded it; 0: a reader has asked for it
	reserved atomic.Int64 // its part of cache.ahead
	used     atomic.Bool
	// readToEnd is set if the last read has reached the chunk's end, so that this reader will not return to it.
	readToEnd atomic.Bool
}

// mark is where a batch begins.
type mark struct{ offset, position int64 }

// markBytes is the least distance between marks.
const markBytes = 64 << 10

// marker finds the marks in a stream of batches.
type marker struct {
	marks    []mark
	position int64 // of the next byte
	next     int64 // of the next batch
	header   []byte
}

// scan takes the next bytes. They are not verified yet, and a wrong length only leads to marks that are never used.
func (m *marker) scan(b []byte) {
	end := m.position + int64(len(b))
	for m.next < end {
		from := max(m.next-m.position, 0)
		m.header = append(m.header, b[from:min(from+int64(batch.LogOverhead-len(m.header)), int64(len(b)))]...)
		if len(m.header) < batch.LogOverhead {
			break
		}
		header := batch.View(m.header)
		if n := len(m.marks); n == 0 || m.next-m.marks[n-1].position >= markBytes {
			m.marks = append(m.marks, mark{header.BaseOffset(), m.next})
		}
		m.next += int64(max(header.Size(), batch.HeaderSize))
		m.header = m.header[:0]
	}
	m.position = end
}

// verify compares the chunk's file with its checksum.
func (x *chunk) verify(file vfs.File) error {
	began := time.Now()
	buffer := downloadBuffers.Get().(*[]byte)
	defer downloadBuffers.Put(buffer)
	var sum uint32
	for at := int64(0); at < x.Size; {
		b := (*buffer)[:min(int64(len(*buffer)), x.Size-at)]
		if n, err := file.ReadAt(b, at); n < len(b) {
			return err
		}
		sum = plan.Checksum(sum, b)
		at += int64(len(b))
	}
	if err := checkChunk(x.Chunk, sum); err != nil {
		return err
	}
	x.checked.Store(&began)
	return nil
}

// part returns the bytes [from, to) of the slice of a whole chunk.
func part(whole storage.Slice, from, to int64) storage.Slice {
	whole.Off, whole.N = from, int(to-from)
	if whole.Bytes != nil {
		whole.Bytes = whole.Bytes[from:to]
	}
	return whole
}

var batchReaders = sync.Pool{New: func() any { return new(replica.BatchReader) }}

// walk returns the first batch from a mark on for which stop returns true, or the end of the chunk. stop gets the position
// after the batch.
func (x *chunk) walk(whole storage.Slice, from mark, stop func(header batch.View, end int64) bool) (mark, error) {
	reader := batchReaders.Get().(*replica.BatchReader)
	defer batchReaders.Put(reader)
	defer reader.Reset(storage.Slice{})
	for reader.Reset(part(whole, from.position, x.Size)); reader.More(); {
		header, err := reader.Next()
		if err != nil {
			return mark{}, err
		}
		position, size := reader.Range()
		if at := from.position + int64(position); stop(header, at+int64(size)) {
			return mark{header.BaseOffset(), at}, nil
		}
	}
	return mark{x.Next, x.Size}, nil
}

// lastMark returns the last mark for which fits returns true, or the first.
func (x *chunk) lastMark(fits func(mark) bool) mark {
	return x.marks[max(sort.Search(len(x.marks), func(i int) bool { return !fits(x.marks[i]) })-1, 0)]
}

// cut returns the batches of a chunk that storage.Log.Read would, or fewer. whole is its slice.
func (x *chunk) cut(whole storage.Slice, from, upTo int64, maxBytes int, minOne bool) (_ storage.Slice, err error) {
	first := x.lastMark(func(m mark) bool { return m.offset <= from })
	if first.offset < from {
		if first, err = x.walk(whole, first, func(v batch.View, _ int64) bool { return v.NextOffset() > from }); err != nil {
			return storage.Slice{}, err
		}
	}
	limit := first.position + int64(maxBytes)
	end := mark{x.Next, x.Size}
	if end.position > limit || end.offset > upTo {
		end = x.lastMark(func(m mark) bool { return m.position <= limit && m.offset <= upTo })
		// A large read ends at a mark, where the next one then begins: neither has to read headers.
		if end.position-first.position < 4*markBytes || x.Next > upTo {
			end, err = x.walk(whole, laterOf(end, first), func(v batch.View, after int64) bool {
				isFirst := v.BaseOffset() == first.offset
				return v.NextOffset() > upTo || (after > limit && !(isFirst && minOne))
			})
		}
	}
	if err != nil {
		return storage.Slice{}, err
	}
	slice := part(whole, first.position, end.position)
	slice.First, slice.Next = first.offset, end.offset
	return slice, nil
}

func laterOf(a, b mark) mark {
	if a.position > b.position {
		return a
	}
	return b
}
