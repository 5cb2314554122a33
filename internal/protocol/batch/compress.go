// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"weak"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// DefaultLevel asks for Kafka's default of a codec: gzip 6, lz4 9, zstd 3.
const DefaultLevel = -1 << 31

var codecNames = [...]string{None: "none", Gzip: "gzip", Snappy: "snappy", LZ4: "lz4", Zstd: "zstd"}

func (c Codec) String() string {
	if int(c) < len(codecNames) {
		return codecNames[c]
	}
	return fmt.Sprintf("codec(%d)", uint8(c))
}

// Compress compresses src and appends the result to dst. Encoders are reused, and run only in the
// caller's goroutine. level is Kafka's number for the codec (gzip 1-9, lz4 1-17, zstd -131072-22;
// snappy has none) or DefaultLevel.
func Compress(codec Codec, level int, dst, src []byte) ([]byte, error) {
	switch codec {
	case None:
		return append(dst, src...), nil
	case Gzip:
		defer encoderSlots.take(encoderBytes).release()
		return compressGzip(level, dst, src)
	case Snappy:
		return compressXerial(dst, src), nil
	case LZ4:
		defer encoderSlots.take(encoderBytes).release()
		return compressLZ4(level, dst, src)
	case Zstd:
		return compressZstd(level, dst, src)
	}
	return dst, ErrUnknownCodec
}

// Decompress decompresses src and appends the result to dst. If it is larger than bound bytes (0 =
// DefaultMaxInflated), the error is ErrTooLarge. Invalid data is a *CorruptError.
func Decompress(codec Codec, dst, src []byte, bound int) ([]byte, error) {
	return decompress(codec, dst, src, bound, snappy.Decode)
}

// Capacity returns the free capacity with which Decompress can produce up to bound bytes in the caller's buffer. A decoder needs
// room past the bound to find out whether the data ends there.
func Capacity(codec Codec, bound int) int {
	if codec == Zstd {
		return bound + zstdHeadroom
	}
	return bound + 1
}

// decompressStrictly also refuses the extensions of snappy that our usual decoder reads and those of other clients do not.
func decompressStrictly(codec Codec, dst, src []byte, bound int) ([]byte, error) {
	return decompress(codec, dst, src, bound, snappy.DecodeStrict)
}

// snappyDecoder decodes one block.
type snappyDecoder func(dst, block []byte) ([]byte, error)

func decompress(codec Codec, dst, src []byte, bound int, decode snappyDecoder) ([]byte, error) {
	if bound <= 0 {
		bound = DefaultMaxInflated
	}
	var err error
	switch codec {
	case None:
		if len(src) > bound {
			return dst, ErrTooLarge
		}
		return append(dst, src...), nil
	case Gzip:
		dst, err = decompressGzip(dst, src, bound)
	case Snappy:
		dst, err = decompressSnappy(dst, src, bound, decode)
	case LZ4:
		dst, err = decompressLZ4(dst, src, bound)
	case Zstd:
		dst, err = decompressZstd(dst, src, bound)
	default:
		return dst, &CorruptError{Reason: codec.String(), Cause: ErrUnknownCodec}
	}
	if err != nil && !errors.Is(err, ErrTooLarge) {
		err = &CorruptError{Reason: codec.String() + " body", Cause: err}
	}
	return dst, err
}

// appender is a growing byte slice as an io.Writer.
type appender struct{ b []byte }

func (a *appender) Write(p []byte) (int, error) {
	a.b = append(a.b, p...)
	return len(p), nil
}

// readBounded appends all of r to dst, unless it is longer than bound bytes.
func readBounded(dst []byte, r io.Reader, bound int) ([]byte, error) {
	start := len(dst)
	for {
		if len(dst) == cap(dst) {
			dst = append(dst, 0)[:len(dst)]
		}
		// One more byte is read, to distinguish exactly bound bytes from more.
		space := dst[len(dst):min(cap(dst), start+bound+1)]
		n, err := r.Read(space)
		dst = dst[:len(dst)+n]
		if len(dst)-start > bound {
			return dst[:start], ErrTooLarge
		}
		if err == io.EOF {
			return dst, nil
		}
		if err != nil {
			return dst[:start], err
		}
	}
}

// Pools hold only encoders and decoders without channels and goroutines, so that they can be used
// in several testing/synctest bubbles.

var (
	gzipWriters [gzip.BestCompression + 1]sync.Pool // by level
	gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}
	lz4Writers  = sync.Pool{New: func() any { return lz4.NewWriter(nil) }}
	lz4Readers  = sync.Pool{New: func() any { return lz4.NewReader(nil) }}
	zstdWriters [zstd.SpeedBestCompression]sync.Pool // by klauspost's level
)

func compressGzip(level int, dst, src []byte) ([]byte, error) {
	if level < 1 || level > gzip.BestCompression {
		level = 6
	}
	w := appender{dst}
	z, _ := gzipWriters[level].Get().(*gzip.Writer)
	if z == nil {
		var err error
		if z, err = gzip.NewWriterLevel(&w, level); err != nil {
			return dst, err
		}
	} else {
		z.Reset(&w)
	}
	defer gzipWriters[level].Put(z)
	_, err := z.Write(src)
	err = cmp.Or(err, z.Close())
	z.Reset(nil)
	return w.b, err
}

func decompressGzip(dst, src []byte, bound int) ([]byte, error) {
	z := gzipReaders.Get().(*gzip.Reader)
	defer gzipReaders.Put(z)
	if err := z.Reset(bytes.NewReader(src)); err != nil {
		return dst, err
	}
	return readBounded(dst, z, bound)
}

// Kafka's clients write lz4 frames with independent blocks of 64 KiB and without checksums. The
// Java reader refuses dependent blocks.
func compressLZ4(level int, dst, src []byte) ([]byte, error) {
	w := appender{dst}
	z := lz4Writers.Get().(*lz4.Writer)
	defer lz4Writers.Put(z)
	z.Reset(&w)
	err := z.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false),
		lz4.BlockChecksumOption(false), lz4.CompressionLevelOption(lz4Level(level)))
	if err != nil {
		return dst, err
	}
	_, err = z.Write(src)
	err = cmp.Or(err, z.Close())
	z.Reset(nil)
	return w.b, err
}

// lz4Level maps Kafka's levels 1-17 to the nine of the library. Kafka's default, 9, uses its fast
// compressor, in clients and the broker, so levels below 10 are fast.
func lz4Level(level int) lz4.CompressionLevel {
	if level < 10 {
		return lz4.Fast
	}
	return lz4.CompressionLevel(1 << (8 + min(level-9, 9)))
}

func decompressLZ4(dst, src []byte, bound int) ([]byte, error) {
	z := lz4Readers.Get().(*lz4.Reader)
	defer lz4Readers.Put(z)
	z.Reset(bytes.NewReader(src))
	dst, err := readBounded(dst, z, bound)
	z.Reset(nil)
	return dst, err
}

func compressZstd(level int, dst, src []byte) ([]byte, error) {
	if level == DefaultLevel {
		level = 3
	}
	speed := zstd.EncoderLevelFromZstd(level)
	if speed >= zstd.SpeedBestCompression { // The library's highest level is left out, because it takes 5 to 40 times as long.
		return compressZstdBest(dst, src)
	}

	defer encoderSlots.take(encoderBytes).release()
	z, _ := zstdWriters[speed].Get().(*zstd.Encoder)
	if z == nil {
		z = newZstdEncoder(speed)
	}
	defer zstdWriters[speed].Put(z)
	return encodeZstd(z, dst, src)
}

// compressZstdBest keeps its encoder in the slot. A sync.Pool would keep one for each processor,
// however few slots the memory allows.
func compressZstdBest(dst, src []byte) ([]byte, error) {
	held := largeEncoderSlots.take(largeEncoderBytes)
	defer held.release()

	z := held.encoder.Value()
	if z == nil {
		z = newZstdEncoder(zstd.SpeedBestCompression)
		held.encoder = weak.Make(z)
	}
	return encodeZstd(z, dst, src)
}

func newZstdEncoder(speed zstd.EncoderLevel) *zstd.Encoder {
	z, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(speed), // The options are valid.
		zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false), zstd.WithZeroFrames(true))
	return z
}

// encodeZstd writes a stream, which uses no channels with concurrency 1. EncodeAll would create one.
func encodeZstd(z *zstd.Encoder, dst, src []byte) ([]byte, error) {
	w := appender{dst}
	z.ResetContentSize(&w, int64(len(src)))
	_, err := z.Write(src)
	err = cmp.Or(err, z.Close())
	z.Reset(nil)
	return w.b, err
}

// Snappy in Kafka is a stream of blocks with the header of xerial's Java
// library; some clients send one raw block instead.
//
//	+------------------------------+---------+---------+--------+-------+-----
//	| 82 53 4e 41 50 50 59 00      | version | compat. | length | block | ...
//	| (magic)                      | i32 = 1 | i32 = 1 | i32    |       |
//	+------------------------------+---------+---------+--------+-------+-----
var xerialHeader = []byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1}

const (
	xerialMagicSize = 8
	xerialBlock     = 32 << 10
)

func compressXerial(dst, src []byte) []byte {
	dst = append(dst, xerialHeader...)
	for len(src) > 0 {
		n := min(len(src), xerialBlock)
		at := len(dst)
		dst = append(dst, 0, 0, 0, 0)
		space := snappy.MaxEncodedLen(n)
		dst = append(dst, make([]byte, space)...)
		block := snappy.Encode(dst[at+4:], src[:n])
		binary.BigEndian.PutUint32(dst[at:], uint32(len(block)))
		dst = dst[:at+4+len(block)]
		src = src[n:]
	}
	return dst
}

func decompressSnappy(dst, src []byte, bound int, decode snappyDecoder) ([]byte, error) {
	if len(src) < len(xerialHeader) || !bytes.Equal(src[:xerialMagicSize], xerialHeader[:xerialMagicSize]) {
		return appendSnappyBlock(dst, src, bound, decode)
	}
	start := len(dst)
	for src = src[len(xerialHeader):]; len(src) > 0; {
		if len(src) < 4 {
			return dst[:start], io.ErrUnexpectedEOF
		}
		n := binary.BigEndian.Uint32(src)
		src = src[4:]
		// Concatenated streams repeat the header, whose magic would be read as a length.
		if n == binary.BigEndian.Uint32(xerialHeader) && len(src) >= len(xerialHeader)-4 {
			src = src[len(xerialHeader)-4:]
			continue
		}
		if uint64(n) > uint64(len(src)) {
			return dst[:start], io.ErrUnexpectedEOF
		}
		var err error
		if dst, err = appendSnappyBlock(dst, src[:n], bound-(len(dst)-start), decode); err != nil {
			return dst[:start], err
		}
		src = src[n:]
	}
	return dst, nil
}

func appendSnappyBlock(dst, block []byte, bound int, decode snappyDecoder) ([]byte, error) {
	n, err := snappy.DecodedLen(block)
	if err != nil {
		return dst, err
	}
	if n > bound {
		return dst, ErrTooLarge
	}
	// A copy element of 2 bytes produces at most 64: a larger declared length is invalid, and no
	// memory is allocated for it.
	if n > 32*len(block)+64 {
		return dst, snappy.ErrCorrupt
	}
	at := len(dst)
	dst = append(dst, make([]byte, n)...)
	if _, err := decode(dst[at:], block); err != nil {
		return dst[:at], err
	}
	return dst, nil
}
