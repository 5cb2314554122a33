// SPDX-License-Identifier: Apache-2.0

package datafile

import (
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/compress"
)

// pageZstd has a window of about a page's size. Each encoder of the library's own codec holds 8 MiB, which no page can use.
type pageZstd struct{ compress.Codec }

var zstdEncoders = sync.Pool{New: func() any {
	e, _ := zstd.NewWriter(nil, // The options are valid.
		zstd.WithEncoderLevel(zstd.SpeedDefault), zstd.WithWindowSize(2*maxPageBytes), zstd.WithEncoderConcurrency(1),
		zstd.WithZeroFrames(true), zstd.WithEncoderCRC(false))
	return e
}}

func (pageZstd) Encode(dst, src []byte) ([]byte, error) {
	e := zstdEncoders.Get().(*zstd.Encoder)
	defer zstdEncoders.Put(e)
	return e.EncodeAll(src, dst[:0]), nil
}
