// SPDX-License-Identifier: Apache-2.0

package diagnosis

// Lag returns the number of offsets that a group has left in a partition, from its committed offset and the
// partition's log start offset and high watermark. Each may be Unknown. The console, the commands and the metrics
// all use this function, so that they agree.
//
// Without a committed offset the lag is Unknown, as in Kafka, unless the partition is empty: the consumer's
// auto.offset.reset decides where it begins, and no broker knows that setting.
func Lag(committed, start, end int64) int64 {
	switch {
	case end < 0:
		return Unknown
	case committed >= 0:
		// The difference is negative if the committed offset was read later than the end, or has an Excess.
		return max(end-committed, 0)
	case start == end:
		return 0
	}
	return Unknown
}

// Deleted returns the number of offsets that were deleted before a group had committed them. Both arguments may be Unknown.
func Deleted(committed, start int64) int64 {
	if committed < 0 {
		return 0
	}
	return max(start-committed, 0)
}

// Missed is Deleted for warnings. It leaves out a single offset, because many consumers that have read everything
// stand before the marker of the last transaction.
func Missed(committed, start int64) int64 {
	if deleted := Deleted(committed, start); deleted > 1 {
		return deleted
	}
	return 0
}

// Excess returns by how many offsets a committed offset is beyond the end of the log. It is for an offset that is above the high
// watermark, which alone proves nothing: a leader that has just been replaced still reports its old one. logEnds has the log end of
// each replica that has answered, by broker, and must have been read after the offset.
//
// The replica from which a consumer has read has the offset, and every new leader was in sync. So the result is Unknown if a replica
// has the offset, or if one that is in sync has not answered.
func Excess(committed int64, logEnds map[int32]int64, inSync []int32) int64 {
	longest := int64(Unknown)
	for _, end := range logEnds {
		longest = max(longest, end)
	}
	for _, id := range inSync {
		if end, answered := logEnds[id]; !answered || end < 0 {
			return Unknown
		}
	}

	if len(inSync) == 0 || committed <= longest {
		return Unknown
	}
	return committed - longest
}
