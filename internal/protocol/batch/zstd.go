// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"encoding/binary"
	"errors"
	"io"
	"runtime"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	// zstdBlockMax is the most that one block of a frame decompresses to.
	zstdBlockMax = 128 << 10
	// zstdHeadroom is room for one more block, and for the few bytes that the decoder writes past the end of a block.
	zstdHeadroom = zstdBlockMax + 64
)

// zstdReaders are all created when the program starts: a decoder has a channel, and one that was
// created in a testing/synctest bubble must not be used outside of it. An unused decoder needs
// little memory. If all are in use, a new one is created and dropped afterwards.
var zstdReaders = newZstdReaders(2 * runtime.GOMAXPROCS(0))

// zstdReader is a decoder in one of two modes: its output grows, or it stops at a given capacity.
type zstdReader struct {
	*zstd.Decoder
	capped bool
}

type zstdReaderList struct {
	mu   sync.Mutex // a leaf: guards free
	free []*zstdReader
}

func newZstdReaders(n int) *zstdReaderList {
	l := &zstdReaderList{}
	for range n {
		l.free = append(l.free, newZstdReader())
	}
	return l
}

func newZstdReader() *zstdReader {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true))
	if err != nil {
		panic("broken invariant: zstd refuses constant options: " + err.Error())
	}
	return &zstdReader{Decoder: d}
}

func (l *zstdReaderList) take() (d *zstdReader, pooled bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := len(l.free); n > 0 {
		d = l.free[n-1]
		l.free = l.free[:n-1]
		return d, true
	}
	return newZstdReader(), false
}

func (l *zstdReaderList) give(d *zstdReader) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.free = append(l.free, d)
}

// decompressZstd determines the size before it decompresses. The decoder's own memory limit does
// not serve here: it also limits the window that a frame declares, and Kafka's clients declare
// windows of megabytes for batches of a few hundred bytes.
//
// Java and librdkafka do not declare the size of a frame, so the headers give only an upper limit. If that exceeds the bound, the
// decoder stops at the capacity of dst. It reports a block that lacks room with the same error as a damaged block. The capacity
// therefore has room for a whole block past the bound: an error within the bound is then always damage.
func decompressZstd(dst, src []byte, bound int) ([]byte, error) {
	most, err := zstdUpperBound(src)
	if err != nil {
		return dst, err
	}
	d, pooled := zstdReaders.take()
	if pooled {
		defer zstdReaders.give(d)
	}
	start := len(dst)
	capped := most > uint64(bound)
	if capped {
		end := start + Capacity(Zstd, bound)
		if cap(dst) < end {
			dst = append(make([]byte, 0, end), dst...)
		}
		dst = dst[:start:end]
	}
	if d.capped != capped {
		if err := d.ResetWithOptions(nil, zstd.WithDecodeAllCapLimit(capped)); err != nil {
			return dst, err
		}
		d.capped = capped
	}
	out, err := d.DecodeAll(src, dst)
	switch {
	case len(out)-start > bound, errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return dst[:start], ErrTooLarge
	case err != nil:
		return dst[:start], err
	}
	return out, nil
}

// zstdUpperBound returns the largest decompressed size that the frames of src can have, according
// to the headers of frames and blocks. A frame that declares more than its blocks can contain is
// invalid, and no memory is allocated for it.
func zstdUpperBound(src []byte) (uint64, error) {
	var total uint64
	for len(src) > 0 {
		var h zstd.Header
		if err := h.Decode(src); err != nil {
			return 0, err
		}
		src = src[min(h.HeaderSize, len(src)):]
		if h.Skippable {
			if uint64(h.SkippableSize) > uint64(len(src)) {
				return 0, io.ErrUnexpectedEOF
			}
			src = src[h.SkippableSize:]
			continue
		}
		var frame uint64
		for last := false; !last; {
			if len(src) < 3 {
				return 0, io.ErrUnexpectedEOF
			}
			b := uint32(binary.LittleEndian.Uint16(src)) | uint32(src[2])<<16
			src = src[3:]
			last = b&1 != 0
			size, out := int(b>>3), uint64(b>>3)
			switch b >> 1 & 3 {
			case 1: // one byte, repeated
				size = 1
			case 2: // compressed
				out = zstdBlockMax
			case 3:
				return 0, zstd.ErrReservedBlockType
			}
			if size > len(src) || out > zstdBlockMax {
				return 0, io.ErrUnexpectedEOF
			}
			frame += out
			src = src[size:]
		}
		if h.HasCheckSum {
			src = src[min(4, len(src)):]
		}
		if h.HasFCS {
			if h.FrameContentSize > frame {
				return 0, zstd.ErrFrameSizeMismatch
			}
			frame = h.FrameContentSize
		}
		total += frame
	}
	return total, nil
}
