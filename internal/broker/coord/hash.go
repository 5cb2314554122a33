// SPDX-License-Identifier: Apache-2.0

package coord

import "gregor/internal/base/javahash"

// PartitionFor returns the partition of n that coordinates key: Kafka's
// Utils.abs of Java's String.hashCode, modulo n. At 50 partitions "my-group"
// is 12, "orders" 31 and "group1" 40.
// Source: GroupCoordinatorService.partitionFor, Utils.abs.
func PartitionFor(key string, n int32) int32 {
	h := javahash.String(key)
	if h < 0 {
		h = -h // of the least value this is itself: Kafka takes 0 for that
		if h < 0 {
			h = 0
		}
	}
	return h % n
}
