// SPDX-License-Identifier: Apache-2.0

package java

import (
	"slices"

	"gregor/internal/base/javahash"
	"gregor/internal/client"
)

// PartitionHash is TopicPartition.hashCode.
func PartitionHash(topic string, partition int32) int32 {
	return 31*(31+partition) + javahash.String(topic)
}

// PartitionOrder returns partitions in the order of a HashMap into which they were inserted in the order of the list.
func PartitionOrder(list []client.TopicPartition) []client.TopicPartition {
	hash := func(tp client.TopicPartition) int32 { return PartitionHash(tp.Topic, tp.Partition) }
	return javahash.Order(list, javahash.DefaultCapacity, hash)
}

// IDSet returns each id once, in the order of a HashSet.
func IDSet(ids []int32) []int32 {
	distinct := slices.Compact(slices.Sorted(slices.Values(ids)))
	return javahash.Order(distinct, javahash.DefaultCapacity, func(id int32) int32 { return id })
}

// StringSet returns each name once, in the order of a HashSet.
func StringSet(names []string) []string {
	distinct := slices.Compact(slices.Sorted(slices.Values(names)))
	return javahash.Order(distinct, javahash.DefaultCapacity, javahash.String)
}
