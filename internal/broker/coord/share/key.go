// SPDX-License-Identifier: Apache-2.0

package share

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"

	"gregor/internal/broker/meta"
)

// String returns the key as FindCoordinator has it. Its hash selects the coordinator.
func (k Key) String() string {
	return k.Group + ":" + meta.FormatUUID(k.Topic) + ":" + strconv.Itoa(int(k.Partition))
}

// ParseKey reads "group:topic id:partition". The group id may contain colons (KAFKA-20183).
func ParseKey(s string) (Key, bool) {
	second := strings.LastIndexByte(s, ':')
	first := strings.LastIndexByte(s[:max(second, 0)], ':')
	if first < 0 || strings.TrimSpace(s[:first]) == "" {
		return Key{}, false
	}
	topic, badTopic := meta.ParseUUID(s[first+1 : second])
	partition, badPartition := strconv.ParseInt(s[second+1:], 10, 32)
	return Key{s[:first], topic, int32(partition)}, badTopic == nil && badPartition == nil
}

// ExistsIn tells whether the metadata has the key's partition.
func (k Key) ExistsIn(img *meta.Image) bool {
	t := img.TopicByID(k.Topic)
	return t != nil && k.Partition >= 0 && int(k.Partition) < t.Len()
}

func compareKeys(a, b Key) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), bytes.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
}
