// SPDX-License-Identifier: Apache-2.0

package share

// Key identifies a share partition: one partition of a topic, as one group consumes it.
type Key struct {
	Group     string
	Topic     [16]byte
	Partition int32
}

// Batch is a range of offsets with the same delivery state and delivery count.
type Batch struct {
	First, Last int64
	State       int8 // 0 available, 2 acknowledged, 3 archiving, 4 archived
	Count       int16
}

// State is the stored state of a share partition, or a change of it.
type State struct {
	// StateEpoch rises when the group's offset is reset.
	StateEpoch int32
	// LeaderEpoch is that of the topic's partition.
	LeaderEpoch int32
	// Start is the offset below which all records are done with; -1: not chosen yet, or unchanged.
	Start int64
	// Complete is the number of acknowledged and archived offsets from Start on; -1: not known.
	Complete int32
	// Batches of a stored state ascend, do not overlap, and may leave gaps.
	Batches []Batch
}
