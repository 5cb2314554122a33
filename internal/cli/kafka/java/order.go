// SPDX-License-Identifier: Apache-2.0

package java

import (
	"cmp"
	"slices"
	"unicode/utf16"

	"gregor/internal/client"
)

// HashOrder puts items into the order in which a java.util.HashMap of an initial capacity returns them: by
// bucket, and by insertion within a bucket. Java's tools print several results in that order. It is the same
// in every run, so scripts may rely on it, and the two implementations can be compared line by line.
func HashOrder[T any](items []T, capacity int, hash func(T) int32) []T {
	size := 1
	for size < capacity {
		size *= 2
	}
	for len(items)*4 > size*3 {
		size *= 2
	}
	out := slices.Clone(items)
	bucket := func(t T) uint32 {
		h := uint32(hash(t))
		return (h ^ h>>16) & uint32(size-1)
	}
	slices.SortStableFunc(out, func(a, b T) int { return cmp.Compare(bucket(a), bucket(b)) })
	return out
}

// StringHash is String.hashCode.
func StringHash(s string) int32 {
	var h int32
	for _, u := range utf16.Encode([]rune(s)) {
		h = 31*h + int32(u)
	}
	return h
}

// PartitionHash is TopicPartition.hashCode.
func PartitionHash(topic string, partition int32) int32 {
	return 31*(31+partition) + StringHash(topic)
}

// defaultCapacity is that of a HashMap for which none is given.
const defaultCapacity = 16

// PartitionOrder is HashOrder for partitions that were inserted in the order of the list.
func PartitionOrder(list []client.TopicPartition) []client.TopicPartition {
	return HashOrder(list, defaultCapacity, func(tp client.TopicPartition) int32 { return PartitionHash(tp.Topic, tp.Partition) })
}

// IDSet returns each id once, in the order of a HashSet.
func IDSet(ids []int32) []int32 {
	distinct := slices.Compact(slices.Sorted(slices.Values(ids)))
	return HashOrder(distinct, defaultCapacity, func(id int32) int32 { return id })
}

// StringSet returns each name once, in the order of a HashSet.
func StringSet(names []string) []string {
	distinct := slices.Compact(slices.Sorted(slices.Values(names)))
	return HashOrder(distinct, defaultCapacity, StringHash)
}
