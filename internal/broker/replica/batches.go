// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

// BatchReader reads the batches of a storage.Slice: their headers, and on request their records. The
// zero value is ready for Reset.
type BatchReader struct {
	slice     storage.Slice
	pos, size int // of the present batch in the slice
	buf       []byte
	bufPos    int
}

// After a batch of less than smallBatch bytes, readAhead bytes are read, to get many headers with one
// system call.
const (
	smallBatch = 2 << 10
	readAhead  = 32 << 10
)

// Reset begins before the first batch of s.
func (r *BatchReader) Reset(s storage.Slice) { *r = BatchReader{slice: s, buf: r.buf[:0]} }

// More tells whether there is another batch.
func (r *BatchReader) More() bool { return r.pos+r.size < r.slice.N }

// Next moves to the next batch and returns its header, which is valid until the next read.
func (r *BatchReader) Next() (batch.View, error) {
	ahead := 0
	if r.size > 0 && r.size < smallBatch {
		ahead = readAhead
	}
	r.pos += r.size
	header, err := r.read(batch.HeaderSize, ahead)
	if err != nil {
		return nil, err
	}
	r.size = batch.LogOverhead + int(int32(binary.BigEndian.Uint32(header[batch.LogOverhead-4:])))
	if r.size < batch.HeaderSize || r.size > r.slice.N-r.pos {
		return nil, r.failure(batch.ErrCorrupt)
	}
	return header, nil
}

// Whole returns the present batch with its records. It is valid until the next read.
func (r *BatchReader) Whole() (batch.View, error) { return r.read(r.size, 0) }

// Range returns the position of the present batch in the slice, and its size.
func (r *BatchReader) Range() (pos, size int) { return r.pos, r.size }

func (r *BatchReader) read(n, ahead int) ([]byte, error) {
	switch left := r.slice.N - r.pos; {
	case n > left:
		return nil, r.failure(batch.ErrIncomplete)
	case r.slice.Bytes != nil:
		return r.slice.Bytes[r.pos:][:n], nil
	case r.pos+n > r.bufPos+len(r.buf):
		size := min(max(n, ahead), left)
		r.buf, r.bufPos = slices.Grow(r.buf[:0], size)[:size], r.pos
		if got, err := r.slice.File.ReadAt(r.buf, r.slice.Off+int64(r.pos)); got < size {
			r.buf = r.buf[:0]
			return nil, r.failure(err)
		}
	}
	return r.buf[r.pos-r.bufPos:][:n], nil
}

func (r *BatchReader) failure(err error) error {
	return &Error{kerr.KafkaStorageError, fmt.Errorf("read the batch at position %d of a segment: %w", r.slice.Off+int64(r.pos), err)}
}
