// SPDX-License-Identifier: Apache-2.0

package records

import (
	"bytes"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// sourceCodec compresses a copy as its source is compressed. Each batch of the source may have
// another codec, and the copy has other batches, so the codec that has had the most bytes so far
// counts. Uncompressed records do not count, because producers also leave small batches uncompressed.
//
// One goroutine calls add before it sends a record, and any goroutine calls Compress.
type sourceCodec struct {
	bytes      [kgo.CodecZstd + 1]int64
	chosen     kgo.CompressionCodecType
	compressor atomic.Pointer[kgo.Compressor] // It is nil until a record was compressed.
}

var codecNames = [...]string{kgo.CodecGzip: "gzip", kgo.CodecSnappy: "snappy", kgo.CodecLz4: "lz4", kgo.CodecZstd: "zstd"}

func (s *sourceCodec) add(codec kgo.CompressionCodecType, size int) error {
	if codec == kgo.CodecNone {
		return nil
	}
	s.bytes[codec] += int64(size)
	// The margin keeps two equally common codecs from replacing each other at every record.
	if leading := s.bytes[s.chosen]; s.bytes[codec] <= leading+leading/8 {
		return nil
	}

	compressor, err := kgo.DefaultCompressor(compressionCodecs[codecNames[codec]])
	if err != nil {
		return err
	}
	s.chosen = codec
	s.compressor.Store(&compressor)
	return nil
}

// Compress implements kgo.Compressor.
func (s *sourceCodec) Compress(dst *bytes.Buffer, src []byte, flags ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	if compressor := s.compressor.Load(); compressor != nil {
		return (*compressor).Compress(dst, src, flags...)
	}
	return src, kgo.CodecNone
}
