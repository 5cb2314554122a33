// SPDX-License-Identifier: Apache-2.0

package format

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// Partition returns the partition that Kafka's producer chooses for a key, by
// its 32-bit MurmurHash2.
func Partition(key []byte, partitions int32) int32 {
	const m = 0x5bd1e995
	h := 0x9747b28c ^ uint32(len(key))
	for ; len(key) >= 4; key = key[4:] {
		k := binary.LittleEndian.Uint32(key) * m
		h = h*m ^ (k^k>>24)*m
	}
	if len(key) > 0 {
		var tail [4]byte
		copy(tail[:], key)
		h = (h ^ binary.LittleEndian.Uint32(tail[:])) * m
	}
	h = (h ^ h>>13) * m
	return int32((h^h>>15)&math.MaxInt32) % partitions
}

const hashSize = 16

// ValueHash returns the 128-bit MurmurHash3 by which a foreign-key join
// recognizes a value, or nil for nil.
func ValueHash(b []byte) []byte {
	if b == nil {
		return nil
	}
	const seed, c1, c2 = 104729, 0x87c37b91114253d5, 0x4cf5ad432745937f
	low := func(b []byte) uint64 { return bits.RotateLeft64(binary.LittleEndian.Uint64(b)*c1, 31) * c2 }
	high := func(b []byte) uint64 { return bits.RotateLeft64(binary.LittleEndian.Uint64(b[8:])*c2, 33) * c1 }
	h1 := uint64(seed)
	h2 := uint64(seed)
	size := uint64(len(b))
	for ; len(b) >= hashSize; b = b[hashSize:] {
		h1 = (bits.RotateLeft64(h1^low(b), 27)+h2)*5 + 0x52dce729
		h2 = (bits.RotateLeft64(h2^high(b), 31)+h1)*5 + 0x38495ab5
	}
	tail := make([]byte, hashSize)
	copy(tail, b)
	h1 ^= low(tail) ^ size
	h2 ^= high(tail) ^ size
	h1, h2 = avalanche(h1+h2), avalanche(h1+2*h2)
	return AppendInt64(AppendInt64(tail[:0], int64(h1+h2)), int64(h1+2*h2))
}

func avalanche(h uint64) uint64 {
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	h = (h ^ h>>33) * 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}
