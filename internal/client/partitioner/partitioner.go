// SPDX-License-Identifier: Apache-2.0

// Package partitioner computes where the producers of different libraries put a key. Their defaults disagree, so a record such as a
// tombstone reaches the key's other records only with the same partitioner.
package partitioner

import (
	"errors"
	"hash/crc32"
	"hash/fnv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/protocol/expect"
)

// Java is the default of Java's producer and of franz-go, and librdkafka's murmur2_random.
func Java(key []byte, partitions int) int { return int(expect.Partition(key, int32(partitions))) }

// Librdkafka is librdkafka's default, consistent_random, except that librdkafka sends an empty key to a random partition.
func Librdkafka(key []byte, partitions int) int {
	return int(crc32.ChecksumIEEE(key) % uint32(partitions))
}

// Sarama is Sarama's default, and librdkafka's fnv1a_random. The hash counts as a signed number.
func Sarama(key []byte, partitions int) int {
	hash := fnv.New32a()
	_, _ = hash.Write(key)
	remainder := int(int32(hash.Sum32())) % partitions
	return max(remainder, -remainder)
}

// Named accepts the name of a library, of its hash function, or of the same partitioner in librdkafka.
func Named(name string) (kgo.PartitionerHasher, error) {
	switch strings.ToLower(name) {
	case "java", "murmur2", "murmur2_random":
		return Java, nil
	case "librdkafka", "crc32", "consistent", "consistent_random":
		return Librdkafka, nil
	case "sarama", "fnv1a", "fnv1a_random":
		return Sarama, nil
	}
	return nil, errors.New("expected java (murmur2), librdkafka (crc32) or sarama (fnv1a)")
}
