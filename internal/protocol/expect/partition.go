// SPDX-License-Identifier: Apache-2.0

package expect

import (
	"encoding/binary"
	"math"
)

// Partition returns the only partition in which a conditional topic accepts a key. Kafka's Java producer chooses the same.
func Partition(key []byte, partitions int32) int32 {
	return int32(murmur2(key)&math.MaxInt32) % partitions
}

// murmur2 is the 32-bit MurmurHash2 with Kafka's seed. The broker does not link the client library that also has it.
func murmur2(key []byte) uint32 {
	const seed, multiplier = 0x9747b28c, 0x5bd1e995

	hash := seed ^ uint32(len(key))
	for ; len(key) >= 4; key = key[4:] {
		word := binary.LittleEndian.Uint32(key) * multiplier
		hash = (hash * multiplier) ^ ((word ^ word>>24) * multiplier)
	}
	if len(key) > 0 {
		var tail [4]byte
		copy(tail[:], key)
		hash = (hash ^ binary.LittleEndian.Uint32(tail[:])) * multiplier
	}

	hash = (hash ^ hash>>13) * multiplier
	return hash ^ hash>>15
}
