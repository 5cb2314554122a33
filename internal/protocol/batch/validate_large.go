// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// A batch of a few kilobytes may decompress to gigabytes. Bodies of more than maxPooled bytes are
// therefore validated as a stream, as many at a time as largeSlots allows, in memory that does
// not depend on their size: a few buffers and the decoder's window.
//
// Differs from Kafka: such a batch must not exceed MaxInflated, and not rebuildMax if it has to be
// rebuilt (the topic requires another codec, or the offsets of records do not count up from 0); a
// zstd window must not exceed zstdWindowMax. Kafka has no limits, and runs out of memory.
const (
	rebuildMax    = 32 << 20
	zstdWindowMax = 32 << 20
	streamBuffer  = 64 << 10
)

// validateLarge is the second part of Validate for a body of more than maxPooled bytes.
func validateLarge(v View, target Codec, r *Rules) (View, Info, error) {
	defer largeSlots.take(largeBodyBytes).release()
	source := v.Attributes().Codec()
	w, err := walkLarge(v, r)
	if err != nil {
		return nil, Info{}, err
	}
	if source == target && w.numbered {
		return v, stamp(v, r, w), nil
	}
	body, err := wholeBody(v, min(r.MaxInflated, rebuildMax))
	if err != nil {
		return nil, Info{}, err
	}
	return rebuild(v, body, target, r, w)
}

// walkLarge is walk for a compressed batch that is read as a stream. A slot for a large body is held.
func walkLarge(v View, r *Rules) (walked, error) {
	in, done, err := inflater(v.Attributes().Codec(), v.Records(), r.MaxInflated)
	if err != nil {
		return walked{}, err
	}
	defer done()
	return walkStream(in, v.Count(), v.BaseTimestamp(), r)
}

// inflater returns a reader of the decompressed src; done returns the decoder to its pool.
func inflater(codec Codec, src []byte, most int) (in io.Reader, done func(), err error) {
	done = func() {}
	switch codec {
	case Gzip:
		z := gzipReaders.Get().(*gzip.Reader)
		if err := z.Reset(bytes.NewReader(src)); err != nil {
			return nil, nil, &CorruptError{Reason: codec.String() + " body", Cause: err}
		}
		in, done = z, func() { gzipReaders.Put(z) }
	case LZ4:
		z := lz4Readers.Get().(*lz4.Reader)
		z.Reset(bytes.NewReader(src))
		in, done = z, func() { z.Reset(nil); lz4Readers.Put(z) }
	case Zstd:
		z, err := zstd.NewReader(struct{ io.Reader }{bytes.NewReader(src)}, zstd.WithDecoderConcurrency(1),
			zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(zstdWindowMax))
		if err != nil {
			return nil, nil, &CorruptError{Reason: codec.String() + " body", Cause: err}
		}
		in, done = z, z.Close
	default: // snappy grows by a factor of 32 at most
		b, err := decompressStrictly(codec, nil, src, most)
		if err != nil {
			return nil, nil, err
		}
		in = bytes.NewReader(b)
	}
	return &bounded{in: in, left: most, codec: codec}, done, nil
}

// bounded returns ErrTooLarge after left bytes, and distinguishes a decoder's errors from the end
// of the data.
type bounded struct {
	in    io.Reader
	left  int
	codec Codec
}

func (b *bounded) Read(p []byte) (int, error) {
	n, err := b.in.Read(p)
	b.left -= n
	switch {
	case b.left < 0, errors.Is(err, zstd.ErrWindowSizeExceeded):
		return 0, ErrTooLarge
	case err == nil || errors.Is(err, io.EOF):
		return n, err
	}
	return n, &CorruptError{Reason: b.codec.String() + " body", Cause: err}
}

// stream reads the fields of records. err is the first error; rest is the number of bytes left in
// the record.
type stream struct {
	in   *bufio.Reader
	rest int64
	err  error
}

var errMalformed = errors.New("malformed")

func (s *stream) fail(err error) {
	if errors.Is(err, io.EOF) {
		err = errMalformed // the body ends within a record
	}
	if s.err == nil {
		s.err = err
	}
}

// number reads a varint of at most that many bytes.
func (s *stream) number(most int) int64 {
	var u uint64
	for i := range most {
		if s.err != nil {
			return 0
		}
		c, err := s.in.ReadByte()
		if err != nil {
			s.fail(err)
			return 0
		}
		s.rest--
		u |= uint64(c&0x7f) << (7 * i)
		if c < 0x80 {
			if (most == 5 && u > 1<<32-1) || (i == 9 && c > 1) {
				break
			}
			return int64(u>>1) ^ -int64(u&1)
		}
	}
	s.fail(errMalformed)
	return 0
}

// skip skips n bytes of the record; a negative n is null.
func (s *stream) skip(n int64) {
	if n <= 0 || s.err != nil {
		return
	}
	if n > s.rest {
		s.fail(errMalformed)
		return
	}
	s.rest -= n
	if _, err := s.in.Discard(int(n)); err != nil {
		s.fail(err)
	}
}

// walkStream is walk for a body that is not in memory.
func walkStream(in io.Reader, count int32, base int64, r *Rules) (walked, error) {
	low, high := r.timeRange()
	w := walked{maxTimestamp: NoTimestamp, numbered: true}
	var faults *RecordErrors
	s := stream{in: bufio.NewReaderSize(in, streamBuffer)}
	for k := range count {
		length := s.number(5)
		s.rest = length
		if length < 1 {
			s.fail(errMalformed)
		}
		if most := r.maxRecord(); s.err == nil && length > int64(most) {
			return w, tooLarge(k, int32(length), most)
		}
		s.skip(1) // attributes
		delta := s.number(10)
		offset := s.number(5)
		key := s.number(5)
		s.skip(key)
		s.skip(s.number(5)) // value
		headers := s.number(5)
		if headers < 0 || headers > s.rest {
			s.fail(errMalformed)
		}
		for ; headers > 0 && s.err == nil; headers-- {
			n := s.number(5)
			if n < 0 {
				s.fail(errMalformed)
			}
			w.conditions = w.conditions || s.atConditionHeader(n)
			s.skip(n)
			s.skip(s.number(5))
		}
		if s.rest != 0 {
			s.fail(errMalformed)
		}
		if s.err == errMalformed { //nolint:errorlint // ours, bare
			return w, malformed(k)
		}
		if s.err != nil {
			return w, s.err
		}
		if offset != int64(k) {
			w.numbered = false
		}
		ts := base + delta
		if ts > w.maxTimestamp {
			w.maxTimestamp, w.maxAt = ts, k
		}
		faults = checkRecord(faults, k, key < 0 && r.Compacted, ts, low, high)
	}
	switch _, err := s.in.ReadByte(); {
	case err == nil:
		return w, refuse("bytes after the last record")
	case !errors.Is(err, io.EOF):
		return w, err
	}
	if faults != nil {
		faults.conclude()
		return w, faults
	}
	return w, nil
}
