// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

func (tp TopicPartition) String() string { return fmt.Sprintf("%s-%d", tp.Topic, tp.Partition) }

// ComparePartitions orders by topic and partition.
func ComparePartitions(a, b TopicPartition) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// TopicsOf are the topics of a list, sorted, each once.
func TopicsOf(list []TopicPartition) []string {
	var out []string
	for _, tp := range list {
		out = append(out, tp.Topic)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// SortedPartitions are the keys of m by topic and partition.
func SortedPartitions[V any](m map[TopicPartition]V) []TopicPartition {
	return slices.SortedFunc(maps.Keys(m), ComparePartitions)
}
