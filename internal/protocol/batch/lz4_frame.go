// SPDX-License-Identifier: Apache-2.0

package batch

import "encoding/binary"

// The magic number and the flags of an lz4 frame.
const (
	lz4Magic           = 0x184d2204
	lz4Independent     = 1 << 5
	lz4BlockChecksum   = 1 << 4
	lz4ContentSize     = 1 << 3
	lz4ContentChecksum = 1 << 2
)

// checkLZ4Frame refuses what our decoder accepts and that of Kafka's Java clients does not: anything but one complete frame
// of independent blocks.
func checkLZ4Frame(b []byte) error {
	const header, word = 7, 4
	if len(b) < header || binary.LittleEndian.Uint32(b) != lz4Magic {
		return corrupt("the lz4 body is no frame")
	}
	flags := b[word]
	if flags&lz4Independent == 0 {
		return corrupt("the blocks of the lz4 frame depend on each other")
	}
	optional := func(flag byte, size int64) int64 {
		if flags&flag == 0 {
			return 0
		}
		return size
	}

	end := int64(len(b)) - optional(lz4ContentChecksum, word)
	for at := header + optional(lz4ContentSize, 8); at+word <= end; {
		size := int64(binary.LittleEndian.Uint32(b[at:]) &^ (1 << 31))
		at += word
		if size == 0 && at == end {
			return nil
		}
		if size == 0 {
			return corrupt("bytes follow the lz4 frame")
		}
		at += size + optional(lz4BlockChecksum, word)
	}
	return corrupt("the lz4 frame ends early")
}
